import assert from 'node:assert/strict'
import { test } from 'node:test'
import { detailedTemplateOf, templateOf } from './log-template.ts'

void test('a template keeps the words and signs of a line, without its variable parts', () => {
  assert.equal(templateOf('1:X 30 Dec 2026 01:02:03.456 * +sdown master 10.0.0.1 6379'), '#:X # * +sdown master #')
  assert.equal(templateOf('db1:  request 0a1b2c3d-abcd-4000-8000-0123456789ab took 1.5ms\n'), '#: request # took #')
})

void test('an ID in Base64 is masked as a whole, and a path is not', () => {
  for (const id of ['vsZbQUVk8sysEID8', 'I/X6S0VkuuesEID8', '++GBQUVk8LisEID8', 'TtpvQUVk+LesEID8'])
    assert.equal(templateOf(`session=<${id}>`), 'session=<#>')
  assert.equal(templateOf('GET /api/v1/Users/profile'), 'GET /api/#/Users/profile')
})

void test('a status from 500 makes another kind of line, and any other number does not', () => {
  for (const form of ['POST /hooks status=N', '{"status":N}', '"GET /a HTTP/1.1" N 12', 'GET /a N 3ms']) {
    const [ok, missing, broken] = ['200', '404', '503'].map((status) => detailedTemplateOf(form.replace('N', status)))
    assert.equal(ok, missing)
    assert.notEqual(ok, broken)
  }
  assert.equal(detailedTemplateOf('sent 200 bytes'), detailedTemplateOf('sent 500 bytes'))
})
