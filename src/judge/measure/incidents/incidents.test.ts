// Every outage is measured and evaluated, including repeated, unfinished and unexplained ones.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { goodRecord, ns, recordOf, regularOperations, write } from '#test/fixtures/histories.ts'
import { eu, na } from '#test/fixtures/layouts.ts'
import { measure } from '#test/fixtures/measure.ts'
import { objectivesOf } from '#report/content/rules.ts'
import { reasonOf, statusOf } from '#test/fixtures/results.ts'
import type { ClientOperation } from '../history/operations.ts'
import type { DrillRecord } from '../record.ts'

const every = { everyMs: 100, endMs: 90_000 }
const cut = (id: string, more: Record<string, unknown> = {}) => ({
  fault: { id, kind: 'partition', target: 'region a', ...more },
})

/** Region a at 8 s, b at 40 s; failback at 80 s. */
function twoOutages(secondUntilMs: number): DrillRecord {
  return recordOf(
    [
      [0, { hold: '8s' }],
      [8000, cut('one')],
      [9000, { hold: '10s' }],
      [20_000, { heal: 'one' }],
      [40_000, { ...cut('two') }],
      [41_000, { hold: '30s' }],
      [70_000, { heal: 'two' }],
      [80_000, { action: 'failback' }],
      [81_000, { hold: '8s' }],
    ],
    regularOperations({
      ...every,
      out: [
        [8000, 9800],
        [40_000, secondUntilMs],
      ],
      epochs: [9800, secondUntilMs, 80_000],
    }),
    { objectives: { rto: '10s', 'rto-first-write': '5s', 'failback-failed': 0 } },
  )
}

void test('a second outage is measured beyond its heal, and the worst outage determines the RTO', () => {
  const journal = measure(twoOutages(71_600))
  assert.deepEqual(
    journal.incidents.map(({ id, cause }) => `${cause} ${id}`),
    ['fault one', 'fault two', 'failback failback'],
  )
  assert.equal(journal.rto.incident, 'two')
  assert.ok(
    Math.abs((journal.rto.restoredMs ?? 0) - 31_600) <= (journal.rto.resolutionMs ?? 0),
    `${journal.rto.restoredMs}`,
  )
  assert.ok((journal.rto.resolutionMs ?? 1000) <= 150)
  assert.equal(statusOf(journal, 'rto'), 'fail')
  assert.equal(statusOf(journal, 'rto-first-write'), 'fail')
  assert.equal(journal.verdict, 'fail')
  const [objective] = objectivesOf(journal)
  assert.deepEqual(
    objective?.parts?.map(({ subject, status }) => [subject, status]),
    [
      ['two', 'fail'],
      ['one', 'pass'],
    ],
  )
  assert.match(objective?.reason ?? '', /^at least 31\.\d+ s.*\(two\)$/)
  assert.equal(journal.failback.failed, 0)
})

void test('an outage that ends before its heal is measured to its actual end', () => {
  const journal = measure(twoOutages(42_000))
  assert.ok(Math.abs((journal.incidents[1]?.restoredMs ?? 0) - 2000) <= 150)
  assert.equal(statusOf(journal, 'rto'), 'pass')
})

void test('an outage in progress at the end of the load ranks as the worst', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, cut('outage')],
      [6000, { hold: '24s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 30_000, out: [[5000, 30_000]] }),
    { objectives: { 'longest-gap': '1s', rto: '8s', 'rto-first-write': '3s' } },
  )
  const journal = measure(record)
  assert.equal(journal.outage.open, true)
  assert.ok((journal.outage.longestMs ?? 0) >= 24_900, `${journal.outage.longestMs}`)
  assert.ok((journal.rto.ongoingOutageMs ?? 0) >= 24_900 && (journal.rto.ongoingOutageMs ?? 0) <= 25_000)
  assert.equal(journal.rto.restoredMs, null)
  for (const name of ['longest-gap', 'rto', 'rto-first-write']) assert.equal(statusOf(journal, name), 'fail', name)
  assert.match(
    objectivesOf(journal)
      .map(({ reason }) => reason)
      .join('; '),
    /not recovered when the load ended, after 24\.9\d s/,
  )
})

void test('an unfinished outage that is still shorter than the target is unknown', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, cut('outage')],
      [6000, { hold: '9s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 15_000, out: [[5000, 15_000]] }),
    { objectives: { rto: '25s' } },
  )
  assert.equal(statusOf(measure(record), 'rto'), 'unknown')
})

void test('an open gap at the end makes longest-gap unknown, even if an earlier gap was longer', () => {
  const of = (end: readonly (readonly [number, number])[]): Journal =>
    measure(
      recordOf(
        [[0, { hold: '30s' }]],
        regularOperations({ everyMs: 100, endMs: 30_000, out: [[10_000, 13_000], ...end] }),
        {
          objectives: { 'longest-gap': '4s' },
        },
      ),
    )
  assert.equal(statusOf(of([]), 'longest-gap'), 'pass')
  const open = of([[27_500, 30_000]])
  assert.equal(statusOf(open, 'longest-gap'), 'unknown')
  assert.equal(open.outage.open, false)
  assert.equal(open.outage.longestMs, of([]).outage.longestMs)
})

void test('a background fault does not set t0, but a later command does', () => {
  const record = recordOf(
    [
      [0, { hold: '1s' }],
      [1000, cut('condition', { background: true, target: 'region c' })],
      [2000, { hold: '3s' }],
      [5000, { action: { kind: 'switchover', to: 'b' } }],
      [6000, { hold: '14s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 20_000, out: [[5000, 6000]], epochs: [6000] }),
    { objectives: { rto: '900ms' } },
  )
  const journal = measure(record)
  assert.deepEqual(
    journal.incidents.map(({ id }) => id),
    ['switchover'],
  )
  assert.equal(journal.incidents.find(({ id }) => id === journal.rto.incident)?.t0.ns, ns(5000))
  assert.ok(Math.abs((journal.rto.restoredMs ?? 0) - 1000) <= 150)
  assert.equal(statusOf(journal, 'rto'), 'fail')
})

void test('consecutive faults form one incident, and a later fault starts another', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'store', kind: 'container-kill', target: 'etcd.c', background: true } }],
      [5500, cut('one')],
      [6000, cut('two', { target: 'region b' })],
      [7000, { hold: '10s' }],
      [17_000, cut('three', { target: 'region c' })],
      [18_000, { hold: '12s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 30_000 }),
  )
  assert.deepEqual(
    measure(record).incidents.map(({ id }) => id),
    ['one+two', 'three'],
  )
})

void test('an unexplained outage fails the drill unless the runbook allows it', () => {
  const plan = [
    [0, { hold: '10s' }],
    [10_000, cut('outage')],
    [11_000, { hold: '9s' }],
    [20_000, { heal: 'outage' }],
    [25_000, { hold: '65s' }],
  ] as const
  const operations = regularOperations({
    ...every,
    out: [
      [10_000, 11_000],
      [70_000, 74_000],
    ],
    epochs: [11_000],
  })
  const journal = measure(recordOf(plan, operations, { objectives: { rto: '8s' } }))
  assert.deepEqual(
    journal.incidents.map(({ id, cause }) => [id, cause]),
    [
      ['outage', 'fault'],
      ['unexplained', 'unexplained'],
    ],
  )
  assert.equal(statusOf(journal, 'unexplained-incidents'), 'fail')
  assert.equal(journal.rto.incident, 'unexplained')
  assert.ok(Math.abs((journal.rto.restoredMs ?? 0) - 4000) <= 150)
})

void test('an outage while a region rejoins is a separate incident attributed to the heal', () => {
  const record = recordOf(
    [
      [0, { hold: '10s' }],
      [10_000, cut('outage')],
      [11_000, { hold: '9s' }],
      [20_000, { heal: 'outage' }],
      [25_000, { hold: '65s' }],
    ],
    regularOperations({
      ...every,
      out: [
        [10_000, 11_000],
        [23_000, 26_000],
      ],
      epochs: [11_000],
    }),
    { objectives: { rto: '2s' } },
  )
  const journal = measure(record)
  assert.deepEqual(
    journal.incidents.map(({ id }) => id),
    ['outage', 'heal-of-outage'],
  )
  assert.equal(statusOf(journal, 'unexplained-incidents'), 'pass')
  assert.equal(statusOf(journal, 'rto'), 'fail')
})

void test('a single failure and a few slow operations are not an outage', () => {
  const spoiled = regularOperations(every).map((operation): ClientOperation => {
    if (operation.area === na && operation.sentMs === 60_000)
      return { ...operation, outcome: 'failed', id: null, epoch: null }
    return operation.area === eu && operation.sentMs > 30_000 && operation.sentMs < 31_000
      ? { ...operation, doneMs: operation.sentMs + 900 }
      : operation
  })
  const record = recordOf([[0, { hold: '90s' }]], spoiled)
  assert.equal(statusOf(measure(record), 'unexplained-incidents'), 'pass')
})

void test('failures during a parallel failback are counted regardless of which step ends first', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, cut('outage')],
      [6000, { hold: '9s' }],
      [15_000, { heal: 'outage' }],
    ],
    regularOperations({
      everyMs: 100,
      endMs: 40_000,
      out: [
        [5000, 6000],
        [22_000, 24_000],
      ],
      epochs: [6000, 24_000],
    }),
  )
  const method = [
    ...record.runbook.method,
    {
      parallel: [
        { action: { kind: 'failback' as const, to: undefined, 'accept-data-loss': false, wait: true } },
        { hold: 500 },
      ],
    },
  ]
  const step = (at: string, toMs: number, action: 'failback' | null) => ({
    at,
    title: at,
    kind: action === null ? 'hold' : 'action',
    fromNs: ns(20_000),
    toNs: ns(toMs),
    failed: null,
    action,
  })
  const beside: DrillRecord = {
    ...record,
    runbook: { ...record.runbook, method, objectives: { 'failback-failed': 0 } },
    steps: [
      ...record.steps,
      step('method[4].parallel[0]', 25_000, 'failback'),
      step('method[4].parallel[1]', 20_500, null),
    ],
  }
  const journal = measure(beside)
  assert.equal(journal.failback.failed, 60)
  assert.equal(statusOf(journal, 'failback-failed'), 'fail')
})

/** Failback at 10 s, loss of region a at 20 s, and one write at `intendedMs` that times out after `afterMs`. */
function measureInFlightWrite(intendedMs: number, afterMs: number): Journal {
  const hung = write(intendedMs, intendedMs + afterMs, 2, { outcome: 'unknown' })
  return measure(
    recordOf(
      [
        [0, { hold: '5s' }],
        [5000, { action: { kind: 'switchover', to: 'b' } }],
        [10_000, { action: 'failback' }],
        [12_000, { hold: '8s', expect: { failed: 0 } }],
        [20_000, cut('outage')],
        [25_000, { heal: 'outage' }],
      ],
      [...regularOperations({ everyMs: 100, endMs: 40_000, epochs: [5000, 10_000] }), hung],
      { objectives: { 'failback-failed': 0 } },
    ),
  )
}

void test('a request in flight counts toward a new incident unless it was already hanging', () => {
  const failedOf = (journal: Journal) => journal.incidents.map(({ id, failed }) => `${id} ${failed}`)
  const affected = measureInFlightWrite(19_900, 3000)
  assert.deepEqual(failedOf(affected), ['switchover 0', 'failback 0', 'outage 1'])
  assert.equal(statusOf(affected, 'failback-failed'), 'pass')
  assert.ok((affected.incidents[1]?.restoredMs ?? 9999) <= 200, 'the failback was over before the outage began')
  assert.equal(statusOf(affected, 'expect step 4: failed'), 'pass')
  const hung = measureInFlightWrite(19_400, 3000)
  assert.deepEqual(failedOf(hung), ['switchover 0', 'failback 1', 'outage 0'])
  assert.equal(statusOf(hung, 'failback-failed'), 'fail')
  assert.equal(statusOf(hung, 'expect step 4: failed'), 'fail')
  assert.deepEqual(failedOf(measureInFlightWrite(9950, 400)), ['switchover 0', 'failback 1', 'outage 0'])
})

void test('the worse of two failbacks is reported', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { action: { kind: 'switchover', to: 'b' } }],
      [10_000, { action: 'failback' }],
      [20_000, { action: { kind: 'switchover', to: 'b' } }],
      [30_000, { action: 'failback' }],
      [31_000, { hold: '9s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 40_000, out: [[30_000, 32_000]], epochs: [5000, 10_000, 20_000, 32_000] }),
    { objectives: { 'failback-failed': 0 } },
  )
  const journal = measure(record)
  assert.deepEqual(
    journal.incidents.map(({ id }) => id),
    ['switchover', 'failback', 'switchover-2', 'failback-2'],
  )
  assert.equal(journal.failback.failed, 60)
  assert.ok((journal.failback.outageMs ?? 0) >= 2000)
  assert.equal(statusOf(journal, 'failback-failed'), 'fail')
})

void test('an objective without a measurement is unknown, and the drill does not pass', () => {
  const record = recordOf([[0, { hold: '20s' }]], regularOperations({ everyMs: 100, endMs: 20_000 }), {
    objectives: { rto: '8s', 'failback-failed': 0 },
  })
  const journal = measure(record)
  assert.deepEqual(
    objectivesOf(journal).map(({ status }) => status),
    ['unknown', 'unknown'],
  )
  assert.match(objectivesOf(journal)[0]?.reason ?? '', /^not measured: there was no fault/)
  assert.equal(journal.verdict, 'unknown')
})

void test('with a read-only load, rto-first-write is unknown rather than missed', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, cut('outage')],
      [6000, { hold: '24s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 30_000, out: [[5000, 6000]], kind: () => 'read' }),
    { objectives: { 'rto-first-write': '3s', rto: '8s' } },
  )
  const journal = measure(record)
  assert.equal(statusOf(journal, 'rto-first-write'), 'unknown')
  assert.equal(statusOf(journal, 'rto'), 'pass')
  assert.match(journal.unknown['rto.firstWriteMs'] ?? '', /no write was planned/)
})

void test('a fault that ends before its heal fails the check, but a planned expiry does not', () => {
  const plan = [
    [0, { hold: '5s' }],
    [5000, cut('cut', { for: '15s' })],
    [6000, { hold: '60s' }],
    [66_000, { heal: 'cut' }],
    [67_000, { hold: '10s' }],
  ] as const
  const early = (record: DrillRecord, by: string, expired = false): DrillRecord => ({
    ...record,
    faults: record.faults.map((fault) => ({ ...fault, endedNs: ns(20_000), endedBy: by, expired })),
  })
  const record = recordOf(plan, regularOperations({ ...every, out: [[5000, 20_000]] }), { objectives: { rto: '25s' } })
  const journal = measure(early(record, 'it expired (for: 15s)', true))
  assert.equal(statusOf(journal, 'faults-active'), 'fail')
  assert.match(
    reasonOf(journal, 'faults-active'),
    /cut had ended by 15\.00 s after the fault \(it expired.*its heal began 61\.00 s after the fault/,
  )
  assert.equal(statusOf(measure(record), 'faults-active'), 'pass')
  const unhealed = recordOf(
    plan.filter(([, step]) => !('heal' in step)),
    regularOperations(every),
  )
  assert.equal(statusOf(measure(early(unhealed, 'it expired (for: 15s)', true)), 'faults-active'), 'pass')
  assert.equal(statusOf(measure(early(unhealed, 'somebody removed it')), 'faults-active'), 'fail')
  const lapsed = early(unhealed, 'it expired because it was not renewed for 30 s')
  assert.equal(statusOf(measure(lapsed), 'faults-active'), 'fail')
  const unproven = record.faults.map((fault) => ({ ...fault, endedNs: fault.firstNs, endedBy: 'it was not shown' }))
  assert.equal(statusOf(measure({ ...record, faults: unproven }), 'faults-active'), 'unknown')
  const blind = { ...record, faults: record.faults.map((fault) => ({ ...fault, unmonitoredMs: 11_000 })) }
  assert.equal(statusOf(measure(blind), 'faults-active'), 'unknown')
})

void test('if all operations are missing, the reason is "not collected" rather than "not planned"', () => {
  const { unknown } = measure({ ...goodRecord(), operations: [] })
  assert.match(unknown['rto.firstWriteMs'] ?? '', /^not collected: /)
  assert.match(unknown['outage.longestMs'] ?? '', /^not collected: /)
})
