// A miss is excused only by enough run-queue delay, at the right time, that programs outside the world caused.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { busyMachineWarning } from '#report/format/format.ts'
import type { Journal, Verdict } from '#schema/journal/journal.ts'
import type { RuleResult } from '#schema/journal/rules.ts'
import {
  calm,
  goodRecord,
  ns,
  recordOf,
  regularOperations,
  starvedSamples,
  withTimeouts,
  write,
} from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { na } from '#test/fixtures/layouts.ts'
import { statusOf } from '#test/fixtures/results.ts'
import { objectivesOf } from '#report/content/rules.ts'
import type { ClientOperation } from '../history/operations.ts'
import type { DrillRecord } from '../record.ts'
import { Starvation } from './starvation.ts'

/** A command at 5 s, followed by an outage from 6 s to 16 s in which requests time out. */
function outageAfter(action: object, objectives: Record<string, unknown>): DrillRecord {
  const operations = regularOperations({ everyMs: 100, endMs: 30_000, out: [[6000, 16_000]], epochs: [16_000] })
  return recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { action }],
      [5500, { hold: '24s', expect: { failed: 0 } }],
    ],
    withTimeouts(operations),
    { objectives },
  )
}

const switchover = outageAfter(
  { kind: 'switchover', to: 'b' },
  { rto: '2s', 'rto-first-write': '2s', 'longest-gap': '2s' },
)
const failback = outageAfter({ kind: 'failback' }, { 'longest-gap': '2s', 'failback-failed': 0 })
const statuses = (record: DrillRecord): string[] => [
  ...new Set(objectivesOf(measure(record)).map(({ status }) => status)),
]

const withUsage = (usage: { world: number; others: number }) => starvedSamples(0, 30_000, 950, ['gate.b'], usage)

for (const [title, samples, expected] of [
  ['a busy machine but no delay data', starvedSamples(0, 30_000, 900, []), 'fail'],
  ['0.3 s of delay', starvedSamples(0, 30_000, 30), 'fail'],
  ['4 s of delay in each of three processes', starvedSamples(0, 30_000, 400, ['gate.a', 'gate.b', 'gate.c']), 'fail'],
  ['delay after the outage', starvedSamples(16_000, 30_000), 'fail'],
  ['9 s of delay in one process', starvedSamples(5000, 16_000), 'unknown'],
  ['an overload that other programs cause', starvedSamples(0, 30_000, 600), 'unknown'],
  ['an overload that the world causes', withUsage({ world: 0.9, others: 0.1 }), 'fail'],
  ['an overload to which other programs add a third', withUsage({ world: 0.67, others: 0.33 }), 'fail'],
  ['delay on an almost idle machine', withUsage({ world: 0.05, others: 0.15 }), 'fail'],
] as const)
  void test(`a 10 s outage against a 2 s limit is ${expected} with ${title}`, () => {
    for (const record of [switchover, failback]) assert.deepEqual(statuses({ ...record, samples }), [expected])
  })

void test('an overload explains an error after a wait, but no instant error', () => {
  const starvation = new Starvation({ ...goodRecord(), samples: starvedSamples(0, 30_000) })
  const failedAfter = (ms: number) => ({ ...write(10_000, 10_000 + ms, 1), outcome: 'failed' as const })
  const operations = [failedAfter(1000), failedAfter(128), { ...failedAfter(0), shed: true }]
  assert.deepEqual(
    operations.map((operation) => starvation.explains(operation)),
    [true, false, true],
  )
})

void test('a backlog can outlast an overload by 5 s, but not by 10 s', () => {
  const samples = starvedSamples(0, 30_000, 800)
  const starvation = new Starvation({ ...goodRecord(), samples })
  const failedAt = (doneMs: number) => ({ ...write(doneMs - 3000, doneMs, 1), outcome: 'unknown' as const })
  assert.equal(starvation.explains(failedAt(35_000)), true)
  assert.equal(starvation.explains(failedAt(40_000)), false)
})

void test('clients that are late for 2 s do not hide a 10 s outage', () => {
  const operations = switchover.operations.map((operation) =>
    operation.intendedNs === ns(8000)
      ? { ...operation, startedNs: ns(10_000), sentNs: ns(10_000), doneNs: ns(10_050) }
      : operation,
  )
  const record = { ...switchover, operations }
  assert.deepEqual(statuses(record), ['fail'])
  const gap = (limit: number) =>
    objectivesOf(measure({ ...record, runbook: { ...record.runbook, objectives: { 'longest-gap': limit } } }))[0]
  assert.match(gap(2000)?.reason ?? '', /^8\.0\d-10\.\d+ s$/)
  assert.equal(gap(9000)?.status, 'unknown')
})

void test('delay in the longest gap does not excuse another gap above the limit', () => {
  const operations = regularOperations({
    everyMs: 100,
    endMs: 30_000,
    out: [
      [6000, 16_000],
      [20_000, 25_000],
    ],
  })
  const record = recordOf([[0, { hold: '30s' }]], operations, { objectives: { 'longest-gap': '2s' } })
  assert.deepEqual(statuses({ ...record, samples: starvedSamples(0, 16_000) }), ['fail'])
  assert.deepEqual(statuses({ ...record, samples: starvedSamples(0, 25_000) }), ['unknown'])
})

const starved = { ...goodRecord(), samples: starvedSamples(0, 100_000, 100) }
const waitMs = (record: DrillRecord, fromMs = 0, toMs = 100_000): number | undefined =>
  new Starvation(record).longestWait({ fromMs, toMs })?.ms

void test('partial intervals count proportionally, and missing ones not at all', () => {
  assert.equal(waitMs(starved, 500, 2250), 175)
  assert.equal(waitMs({ ...starved, samples: starved.samples.toSpliced(10, 50) }), 5000)
})

void test('a slow operation is explained only if the delay covers its excess latency', () => {
  const starvation = new Starvation(starved)
  assert.deepEqual(
    [550, 560].map((doneMs) => starvation.explains(write(0, doneMs, 1))),
    [true, false],
  )
})

void test('the journal and the warning report CPU wait, whatever the busy percentage', () => {
  const journal = measure(starved)
  assert.deepEqual(journal.machineLoad?.cpuWait, { host: 'gate.b', ms: 3000, ratio: 0.1 })
  assert.equal(busyMachineWarning(journal), null)
  assert.equal(measure(goodRecord()).machineLoad?.cpuWait, null)
})

void test('a busy machine is reported only if it could have changed the verdict', () => {
  const busy = measure({ ...starved, samples: starvedSamples(0, 10_000) })
  const late = { ...busy, machineLoad: { ...busy.machineLoad!, cpuWait: null, maxEventLoopLagMs: 400 } }
  const warningOf = (journal: Journal, verdict: Verdict, failure?: Partial<RuleResult>): string => {
    const rules = failure ? [{ id: 'rto', kind: 'objective', status: 'fail', reason: '', ...failure } as const] : []
    return busyMachineWarning({ ...journal, verdict, rules }) ?? 'none'
  }
  assert.match(warningOf(busy, 'unknown'), /gate\.b waited for a CPU 30 %/)
  assert.match(warningOf(busy, 'fail', { impacts: ['slow'] }), /gate\.b waited/)
  assert.match(warningOf(late, 'unknown'), /lagged by up to 400 ms/)
  const settled = [
    warningOf(busy, 'pass'),
    warningOf(busy, 'fail', { impacts: ['crash'] }),
    warningOf(busy, 'fail', { kind: 'safety' }),
    warningOf(late, 'pass'),
    warningOf(late, 'fail', {}),
  ]
  assert.deepEqual(new Set(settled), new Set(['none']))
})

void test('delay on a remote host is named, and counts even if the primary is on another host', () => {
  const environment = { hosts: [{ name: 'lab-2', sites: ['b'] }] } as DrillRecord['environment']
  const excuse = (primary: string) => {
    const samples = starvedSamples(0, 30_000).map((sample) => ({
      ...sample,
      nodes: { [primary]: { role: 'primary' as const } },
    }))
    return new Starvation({ ...switchover, environment, samples }).excuse({ fromMs: 6000, toMs: 16_000 }, 8000)
  }
  assert.match(excuse('b') ?? '', /gate.b waited .* for a CPU of host lab-2/)
  assert.equal(excuse('a'), excuse('b'))
})

void test('delay that the world causes is reported, but does not even excuse a narrow miss', () => {
  const starvation = new Starvation({ ...switchover, samples: withUsage({ world: 0.9, others: 0.1 }) })
  const span = { fromMs: 6000, toMs: 16_000 }
  assert.equal(starvation.longestWait(span)?.ms, 9500)
  assert.equal(starvation.excuse(span, 1), null)
})

void test('no delay after a crash is an excuse', () => {
  const detail = { container: 'app.b', exitCode: 1, lastLines: [] }
  const crash = { atNs: ns(6000), source: 'harness', site: 'harness', kind: 'container-died', reason: '', detail }
  const record = { ...switchover, events: [crash], samples: starvedSamples(0, 30_000) } as DrillRecord
  assert.equal(objectivesOf(measure(record))[0]?.status, 'fail')
})

void test('requests that stay slow miss the RTO unless delay explains each of them', () => {
  const operations = regularOperations({ everyMs: 100, endMs: 40_000 }).map((operation) =>
    operation.intendedMs > 5000 && operation.intendedMs < 30_000
      ? { ...operation, doneMs: operation.intendedMs + 650 }
      : operation,
  )
  const plan = [
    [0, { hold: '5s' }],
    [5000, { action: { kind: 'switchover', to: 'b' } }],
    [5500, { hold: '34s' }],
  ] as const
  const record = recordOf(plan, operations, { objectives: { rto: '10s' } })
  assert.deepEqual(statuses({ ...record, samples: starvedSamples(0, 40_000, 100) }), ['fail'])
  assert.deepEqual(statuses({ ...record, samples: starvedSamples(0, 40_000, 300) }), ['unknown'])
})

void test('an unexplained outage fails the drill unless CPU starvation explains its timeouts', () => {
  const errors = regularOperations({ everyMs: 100, endMs: 60_000, out: [[20_000, 30_000]] })
  const timeouts = withTimeouts(errors)
  const check = (operations: readonly ClientOperation[], toMs: number): string | undefined => {
    const record = calm(recordOf([[0, { hold: '60s' }]], operations))
    return statusOf(measure({ ...record, samples: starvedSamples(19_000, toMs) }), 'unexplained-incidents')
  }
  assert.deepEqual(
    [check(timeouts, 23_000), check(timeouts, 31_000), check(errors, 31_000)],
    ['fail', 'unknown', 'fail'],
  )
})

void test('only CPU starvation before the next fault can explain an outage that started before it', () => {
  const operations = regularOperations({ everyMs: 100, endMs: 60_000, out: [[16_000, 40_000]], epochs: [40_000] })
  const record = recordOf(
    [
      [0, { hold: '20s' }],
      [20_000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [21_000, { hold: '39s' }],
    ],
    withTimeouts(operations),
  )
  const check = (fromMs: number, toMs: number): string | undefined =>
    statusOf(measure({ ...calm(record), samples: starvedSamples(fromMs, toMs) }), 'unexplained-incidents')
  assert.deepEqual([check(15_000, 20_000), check(20_000, 40_000)], ['unknown', 'fail'])
})

void test('the rules agree on the last failures of a drill whose outage had ended', () => {
  const out = [
    [5000, 15_000],
    [39_700, 40_000],
  ] as const
  const errors = regularOperations({ everyMs: 100, endMs: 40_000, areas: [na], out, epochs: [15_000] })
  const check = (operations: readonly ClientOperation[]) => {
    const record = recordOf(
      [
        [0, { hold: '5s' }],
        [5000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
        [6000, { hold: '34s' }],
      ],
      operations,
    )
    const journal = measure({ ...calm(record), samples: starvedSamples(35_000, 45_000) })
    return ['outage-ended', 'error-rate'].map((id) => statusOf(journal, id))
  }
  assert.deepEqual(check(withTimeouts(errors)), ['unknown', 'unknown'])
  assert.deepEqual(check(errors), ['fail', 'fail'])
})
