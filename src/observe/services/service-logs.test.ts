import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorLog } from './error-log.ts'
import { TrafficLog } from './traffic-log.ts'

test("a pod's totals become counts for each service, across a new address and a restart", () => {
  const log = new TrafficLog()
  log.add(0, 'traffic 10.0.0.2 messages,10.0.0.3,6,5432,100\n')
  log.add(500, 'another line')
  log.add(
    1000,
    'traffic 10.0.0.2 connections,10.0.0.9,6,5432,1 messages,10.0.0.3,6,5432,105 messages,10.0.0.9,6,5432,2',
  )
  log.add(2000, 'traffic 10.0.0.2 messages,10.0.0.3,6,5432,3')
  assert.deepEqual([...log.addresses], ['10.0.0.2'])
  assert.deepEqual(
    log.summarize(
      'app',
      new Map([
        ['10.0.0.3', 'db'],
        ['10.0.0.9', 'db'],
      ]),
    ),
    {
      caller: 'app',
      blockedMs: {},
      endsMs: [1000, 2000],
      flows: [{ callee: 'db', protocol: 'tcp', port: 5432, connections: [1, 0], messages: [7, 3], replies: [0, 0] }],
    },
  )
})

test('attempts to reach an address outside the world are timed, and are no flow', () => {
  const log = new TrafficLog()
  for (const [second, total] of [1, 1, 2].entries()) log.add(1000 * second, `traffic blocked,192.0.2.1,6,443,${total}`)
  const { flows, blockedMs } = log.summarize('app', new Map())
  assert.deepEqual({ flows, blockedMs }, { flows: [], blockedMs: { '192.0.2.1': [2000] } })
})

test('errors are counted by kind and redacted, even among many unique ones', () => {
  const log = new ErrorLog()
  for (const atMs of [0, 20, 1000]) log.add(atMs, `\u001B[31mERROR\u001B[0m job ${atMs} with swordfish\n`)
  for (let length = 1; length < 700; length += 1) log.add(2000, `ERROR ${'x'.repeat(length)}`)
  const errors = log.summarize((text) => text.replaceAll('swordfish', '***'))
  assert.equal(errors.length, 500)
  assert.deepEqual(errors[0], {
    text: 'ERROR job 0 with ***',
    bursts: [
      [0, 2],
      [1000, 1],
    ],
  })
})
