// The end of one fault must not cut an incident's observation period short and hide a later or ongoing failover.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ns, recordOf, regularOperations } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import type { DrillRecord } from '../record.ts'

const operations = regularOperations({ everyMs: 100, endMs: 40_000, out: [[16_000, 17_000]], epochs: [17_000] })

function firstWriteMs(record: DrillRecord, endedMs: number): unknown {
  const faults = record.faults.map((fault) =>
    fault.id === 'first' ? { ...fault, momentary: true, availableNs: ns(endedMs) } : fault,
  )
  return measure({ ...record, faults }).incidents.map((incident) => [incident.id, incident.firstWriteMs])
}

const begin = [
  [0, { hold: '10s' }],
  [10_000, { fault: { id: 'first', kind: 'process-crash', target: 'redis.a', process: 'redis-server' } }],
] as const

void test('consecutive faults are observed beyond the last one, even if the first has ended', () => {
  const crash = { fault: { id: 'last', kind: 'process-crash', target: 'postgres.a', process: 'postgres' } }
  const record = recordOf([...begin, [15_900, crash], [16_000, { hold: '24s' }]], operations)
  for (const endedMs of [14_000, 15_950]) assert.deepEqual(firstWriteMs(record, endedMs), [['first+last', 7050]])
})

void test('observation continues if a fault ends between a new epoch and its first ack', () => {
  const taken = {
    atNs: ns(15_000),
    source: 'controller',
    site: 'b',
    kind: 'epoch-taken',
    epoch: 2,
    reason: '',
  } as const
  const record = { ...recordOf([...begin, [11_000, { hold: '29s' }]], operations), events: [taken] }
  assert.deepEqual(firstWriteMs(record, 15_500), [['first', 7050]])
})

void test('a consecutive fault injected after a stable recovery starts a separate incident', () => {
  const late = regularOperations({ everyMs: 100, endMs: 70_000, out: [[50_000, 51_000]], epochs: [51_000] })
  const crash = { fault: { id: 'last', kind: 'process-crash', target: 'postgres.a', process: 'postgres' } }
  const record = recordOf([...begin, [49_900, crash], [50_000, { hold: '20s' }]], late)
  assert.deepEqual(firstWriteMs(record, 14_000), [
    ['first+last', 98],
    ['during-last', 1050],
  ])
})
