import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { RequestGate } from './request-gate.ts'

void test('a closed gate waits for the requests that can be answered, and delays new ones', async () => {
  const gate = new RequestGate()
  const events: string[] = []
  void gate.pass(() => new Promise(() => {}))
  void gate.pass(() => setImmediate().then(() => events.push('answered')))
  const closing = gate.close(1)
  const delayed = gate.pass(async () => events.push('sent'))
  await closing
  assert.deepEqual(events, ['answered'])
  gate.open()
  assert.equal(await delayed, 2)
})
