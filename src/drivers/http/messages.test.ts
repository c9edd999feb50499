import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HttpTemplate } from '#schema/load/http-template.ts'
import { Cookies } from './cookies.ts'
import { extract, renderRequest } from './messages.ts'

const newScope = () => ({ values: new Map([['key', 'k1']]), cookies: new Cookies() })
const render = (parts: Partial<HttpTemplate>, scope = newScope()) =>
  renderRequest({ method: 'POST', url: 'http://app/', headers: {}, ...parts }, scope)

test('a list repeats its field', () => {
  assert.equal(render({ form: { 'tag[]': ['a', '{key}'], note: 'x y' } }).body, 'tag%5B%5D=a&tag%5B%5D=k1&note=x+y')
})

test('another parser reads the fields and the binary file of a multipart form', async () => {
  const bytes = Buffer.from([0x89, 0, 0xff, 13, 10])
  const photo = { filename: '{key}".png', type: 'image/png', file: bytes.toString('base64') }
  const { headers, body } = render({ multipart: { tag: ['é', '{key}'], photo } })
  const form = await new Response(new Uint8Array(body as Buffer), { headers }).formData()
  const file = form.get('photo') as File
  assert.deepEqual([form.getAll('tag'), file.name, file.type], [['é', 'k1'], 'k1".png', 'image/png'])
  assert.deepEqual(Buffer.from(await file.arrayBuffer()), bytes)
})

test('only a unique file gets the key, in a form and as a body', () => {
  const file = Buffer.from('text').toString('base64')
  assert.equal(String(render({ body: { file } }).body), 'text')
  assert.equal(String(render({ body: { file, unique: true } }).body), 'text\nfiredrill-k1\n')
  assert.match(
    String(render({ multipart: { log: { filename: 'a', file, unique: true } } }).body),
    /\ntext\nfiredrill-k1\n\r/,
  )
})

test('a UUID is the same within a sequence, and differs between names and sequences', () => {
  const scope = newScope()
  const [first, again, other] = ['{uuid}', '{uuid}', '{uuid2}'].map((body) => render({ body }, scope).body)
  assert.match(String(first), /^[\da-f-]{36}$/)
  assert.equal(again, first)
  assert.equal(new Set([first, other, render({ body: '{uuid}' }).body]).size, 3)
})

test('a selector finds a value whatever the order and the escaping of the attributes', () => {
  const body = `<!-- <input name=csrf value=old> --><input value='a&#43;b' name=csrf><meta content=m name=csrf data-id=7>`
  const find = (selector: string, attribute?: string) =>
    extract({ selector, attribute }, { url: 'http://app/', status: 200, headers: {}, body }, newScope())
  assert.deepEqual(
    [find('input[name=csrf]'), find('meta[name=csrf]'), find('meta', 'data-id'), find('form')],
    ['a+b', 'm', '7', undefined],
  )
})
