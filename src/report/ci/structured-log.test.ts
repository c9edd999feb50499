import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseLogLine } from './structured-log.ts'

void test('JSON and logfmt give a level, a message and the other fields', () => {
  for (const line of [
    '{"level":50,"time":1,"peer":{"id":2},"msg":"no route"}',
    String.raw`ts=1 level=ERROR msg="no route" peer="{\"id\":2}"`,
    'no route {"severity":"Error","peer":{"id":2}}',
  ])
    assert.deepEqual(parseLogLine(line), { level: 'error', message: 'no route', fields: [['peer', '{"id":2}']] })
})

void test('any other line loses nothing', () => {
  for (const message of ['', 'null', '{}', '{"msg":"trunca', 'port=5432 is in use', 'set a=1', '{"a":1} and more'])
    assert.deepEqual(parseLogLine(message), { level: '', message, fields: [] })
})
