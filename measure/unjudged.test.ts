// Outages that no objective of the runbook speaks of, or that something else could pass for: each of them is told, and none passes.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import { runbook as runbookShape } from '#protocol/runbook.ts'
import {
  goodOperations,
  goodRecord,
  ns,
  recordOf,
  regularOperations,
  starvedSamples,
} from '#test/fixtures/histories.ts'
import type { ClientOperation } from './history.ts'
import { measure } from './measure.ts'
import { type DemandedIncident, judgeObjectives } from '#runbook/objectives.ts'
import type { DrillRecord } from './record/record.ts'
import { measured, unknownTiming, type Timing } from '#runbook/timing.ts'
import { na } from '#test/fixtures/layouts.ts'

const gone = { outcome: 'unknown', status: null, writeId: null, epoch: null, region: null } as const

/** Its controllers answered, and moved nothing. */
const calm = (record: DrillRecord): DrillRecord => ({ ...record, events: goodRecord().events.slice(0, 1) })

function statusOf({ checks, objectives }: Journal, name: string): string | undefined {
  return [...checks, ...objectives].find((each) => each.name === name)?.status
}

/** A region is lost and service is back after 1 s; then an order, after which nothing ever answers. */
function deadAfter(action: object | 'failback'): DrillRecord {
  const out = [
    [5000, 6000],
    [40_000, 90_000],
  ] as const
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [6000, { hold: '14s' }],
      [20_000, { heal: 'outage' }],
      [40_000, { action }],
      [41_000, { hold: '49s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 90_000, out, epochs: [6000] }),
    { objectives: { rto: '8s', rpo: '0s' } },
  )
  return { ...record, events: goodRecord().events.slice(0, 4) }
}

void test('an order whose answer was lost, or that was refused, is judged by what clients saw after it', () => {
  const record = deadAfter({ kind: 'failover', wait: false })
  const steps = record.steps.map((each) => (each.action === null ? each : { ...each, failed: 'it may still be done' }))
  const journal = measure({ ...record, steps })
  assert.equal(statusOf(journal, 'rto'), 'missed')
  assert.equal(journal.rto.incident, 'failover')
})

void test('service that is not back when the load ends fails, also after a failback, whose gap is still open', () => {
  const journal = measure(deadAfter('failback'))
  assert.equal(statusOf(journal, 'rto'), 'met')
  assert.equal(statusOf(journal, 'service is back in the end'), 'fail')
  assert.ok(journal.failback.open)
})

void test('areas that are out in the end say for how long, though another was never collected', () => {
  const record = deadAfter('failback')
  const isCollected = ({ area, intendedNs }: Operation): boolean =>
    area !== na || BigInt(intendedNs) < BigInt(ns(10_000))
  const operations = record.operations.filter(isCollected)
  const check = measure({ ...record, operations }).checks.find(({ name }) => name === 'service is back in the end')
  assert.equal(check?.status, 'fail')
  assert.match(check?.reason ?? '', /^failback: still out when the load ended, after 49\.\d+ s$/)
})

void test('a load that ends soon after a fault, without an ack since then, does not end well', () => {
  const plan = [
    [0, { hold: '27s' }],
    [27_200, { fault: { id: 'cut', kind: 'partition', target: 'region a' } }],
    [27_300, { hold: '3s' }],
  ] as const
  const until = (outMs: number): string | undefined => {
    const operations = regularOperations({ everyMs: 100, endMs: 30_000, out: [[27_300, outMs]] })
    return statusOf(measure(recordOf(plan, operations)), 'service is back in the end')
  }
  assert.equal(until(29_000), 'pass')
  assert.equal(until(30_000), 'unknown')
})

void test('a drill whose last hold expects that writes are refused may end so', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [6000, { hold: '24s', expect: { acked: 0 } }],
    ],
    regularOperations({ everyMs: 100, endMs: 30_000, out: [[5000, 30_000]] }),
  )
  assert.equal(statusOf(measure(record), 'service is back in the end'), undefined)
})

void test('what failed is an outage though the client was late with it, and that clients were late is told', () => {
  const operations = regularOperations({ everyMs: 100, endMs: 600_000, out: [[300_000, 310_000]] })
  const record = calm(recordOf([[0, { hold: '10m' }]], operations))
  const late = (each: Operation): Operation => {
    const after = (ms: number): string => (BigInt(each.intendedNs) + BigInt(ms) * 1_000_000n).toString()
    return each.outcome === 'ok' ? each : { ...each, startedNs: after(101), sentNs: after(101), doneNs: after(200) }
  }
  assert.equal(statusOf(measure(record), 'no unexplained outage'), 'fail')
  const lateRecord = { ...record, operations: record.operations.map(late) }
  assert.equal(statusOf(measure(lateRecord), 'no unexplained outage'), 'unknown')
})

void test('an outage that is there when the load begins is one', () => {
  const check = (out: readonly (readonly [number, number])[]): string | undefined =>
    statusOf(
      measure(calm(recordOf([[0, { hold: '60s' }]], regularOperations({ everyMs: 100, endMs: 60_000, out })))),
      'no unexplained outage',
    )
  assert.equal(check([[0, 4000]]), 'pass')
  assert.equal(check([[0, 40_000]]), 'fail')
  const titleOf = (out: readonly [number, number]): string | undefined =>
    measure(calm(recordOf([[0, { hold: '60s' }]], regularOperations({ everyMs: 100, endMs: 60_000, out: [out] }))))
      .incidents[0]?.title
  assert.match(titleOf([0, 40_000]) ?? '', /^service was not there from the load’s beginning on/)
  assert.match(titleOf([20_000, 40_000]) ?? '', /^service broke down without a fault/)
  assert.equal(check([[0, 60_000]]), 'fail')
})

void test('quick reads do not pass for service where writes still hang when the next fault begins', () => {
  const operations = regularOperations({
    everyMs: 100,
    endMs: 60_000,
    kind: (index) => (index % 2 === 0 ? 'write' : 'read'),
  }).map((each) =>
    each.kind === 'write' && each.intendedMs >= 5000 && each.intendedMs < 40_000
      ? { ...each, ...gone, doneMs: each.intendedMs + 8000 }
      : each,
  )
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'one', kind: 'container-pause', target: 'postgres.b, postgres.c' } }],
      [6000, { hold: '9s' }],
      [15_000, { fault: { id: 'two', kind: 'link-degrade', target: 'b <-> c', delay: '50ms' } }],
      [16_000, { hold: '44s' }],
    ],
    operations,
    { objectives: { rto: '30s' } },
  )
  const hypothesis = { 'success-rate': 0.99, p99: 5000 }
  const journal = measure({ ...record, runbook: { ...record.runbook, 'steady-state-hypothesis': hypothesis } })
  assert.equal(statusOf(journal, 'rto'), 'missed')
  assert.ok((journal.incidents[0]?.restoredMs ?? 0) > 34_000)
})

void test('a first write that never came is told with how long it lacked', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [6000, { hold: '24s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 30_000, out: [[5000, 30_000]] }),
  )
  const { rto, unknown, atLeast } = measure(record)
  assert.equal(rto.firstWriteMs, null)
  assert.match(unknown['rto.firstWriteMs'] ?? '', /no write was acked again/)
  assert.ok((atLeast['rto.firstWriteMs'] ?? 0) > 24_000)
})

void test('a read of a lost order is no failure of a hold', () => {
  const lost = 'na-49'
  const read = { kind: 'read', key: lost, outcome: 'failed', status: 404, writeId: null, epoch: null } as const
  const record = goodRecord(
    goodOperations().map((each) =>
      each.area === na && each.intendedMs >= 24_000 && each.intendedMs < 24_500 ? { ...each, ...read } : each,
    ),
  )
  const { postgres } = record.finalReads
  assert.ok(postgres)
  const judged = (ids: ReadonlySet<string>): string | undefined => {
    const method = record.runbook.method.map((step, index) => (index === 5 ? { ...step, expect: { failed: 0 } } : step))
    const runbook = { ...record.runbook, method }
    const journal = measure({
      ...record,
      runbook,
      finalReads: { ...record.finalReads, postgres: { ...postgres, ids } },
    })
    return journal.objectives.find(({ name }) => name.endsWith(': failed'))?.status
  }
  assert.equal(judged(postgres.ids), 'missed')
  assert.equal(judged(new Set([...postgres.ids].filter((id) => id !== lost))), 'met')
})

void test('a drill that is to find a loss, and ended before its fault or before its end, has not failed to', () => {
  const objectives = { 'lost-writes': '>= 1' }
  const plain = recordOf([[0, { hold: '20s' }]], regularOperations({ everyMs: 100, endMs: 20_000 }), { objectives })
  const struck = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [6000, { hold: '14s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 20_000 }),
    { objectives },
  )
  const interrupted = { ...struck, interruption: 'interrupted' }
  const statuses = [plain, struck, interrupted].map((record) => statusOf(measure(calm(record)), 'lost-writes'))
  assert.deepEqual(statuses, ['unknown', 'missed', 'unknown'])
})

void test('one failback whose failures are not all known leaves their worst unknown', () => {
  const operations = regularOperations({ everyMs: 100, endMs: 60_000 }).map((each) =>
    each.area === na && each.intendedMs >= 40_000 && each.intendedMs < 40_300 ? { ...each, ...gone } : each,
  )
  const order = (to: string) => ({ action: { kind: 'switchover', to } })
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [10_000, order('b')],
      [20_000, { action: 'failback' }],
      [30_000, order('b')],
      [40_000, { action: 'failback' }],
      [41_000, { hold: '19s' }],
    ],
    operations,
  )
  const known = record.operations.filter(({ area, seq }) => area !== na || seq < 201 || seq >= 205)
  const { failback, unknown, atLeast } = measure({ ...record, operations: known })
  assert.equal(failback.failed, null)
  assert.match(unknown['failback.failed'] ?? '', /not collected/)
  assert.equal(atLeast['failback.failed'], 3)
  assert.equal(measure(record).failback.failed, 3)
})

void test('service of reads alone is none where an area sends writes and none is acked', () => {
  const operations = regularOperations({
    everyMs: 500,
    endMs: 60_000,
    kind: (index) => (index % 8 === 0 ? 'write' : 'read'),
  }).map((each) => (each.kind === 'write' && each.intendedMs >= 5000 ? { ...each, ...gone } : each))
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [6000, { hold: '14s' }],
      [20_000, { heal: 'outage' }],
      [21_000, { hold: '39s' }],
    ],
    operations,
    { objectives: { rto: '30s' } },
  )
  const journal = measure(calm(record))
  assert.notEqual(journal.verdict, 'pass')
  assert.equal(statusOf(journal, 'service is back in the end'), 'fail')
  assert.equal(journal.rto.firstWriteMs, null)
})

void test('blips that come again and again are no noise, and single ones are', () => {
  const slowFor = (ms: number, everyMs: number): string | undefined => {
    const operations = regularOperations({ everyMs: 100, endMs: 100_000 }).map((each) =>
      each.intendedMs > 10_000 && each.intendedMs % everyMs < ms ? { ...each, doneMs: each.intendedMs + 2500 } : each,
    )
    return statusOf(measure(calm(recordOf([[0, { hold: '100s' }]], operations))), 'steady outside of outages')
  }
  assert.equal(slowFor(2500, 7000), 'fail')
  assert.equal(slowFor(100, 50_000), 'pass')
})

void test('the first write, and the phases, are those of the outage in which the role moved', () => {
  const record = recordOf(
    [
      [0, { hold: '5s' }],
      [5000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [6000, { hold: '14s' }],
      [20_000, { fault: { id: 'reads', kind: 'container-kill', target: 'app.c' } }],
      [21_000, { hold: '39s' }],
    ],
    regularOperations({
      everyMs: 100,
      endMs: 60_000,
      out: [[5000, 6000]],
      epochs: [6000],
      kind: (index) => (index % 2 === 0 ? 'write' : 'read'),
    }).map((each) =>
      each.kind === 'read' && each.intendedMs >= 20_000 && each.intendedMs < 25_000
        ? { ...each, doneMs: each.intendedMs + 2500 }
        : each,
    ),
  )
  const { rto, incidents } = measure({ ...record, events: goodRecord().events.slice(0, 4) })
  assert.equal(rto.incident, 'reads')
  assert.equal(rto.firstWriteIncident, 'outage')
  assert.equal(rto.firstWriteMs, incidents[0]?.firstWriteMs)
  assert.deepEqual(rto.phases, incidents[0]?.phases)
})

void test('single bad operations at the end, and one pause amid a hold, fail no drill', () => {
  const check = (name: string, change: (each: ClientOperation) => ClientOperation): string | undefined =>
    statusOf(measure(goodRecord(goodOperations().map(change))), name)
  const end = Math.max(...goodOperations().map(({ intendedMs }) => intendedMs))
  const slow = (from: number, to: number) => (each: ClientOperation) =>
    each.intendedMs >= from && each.intendedMs < to ? { ...each, doneMs: each.intendedMs + 600 } : each
  assert.equal(check('service is back in the end', slow(end - 1500, end - 1300)), 'pass')
  const pause = (record: DrillRecord): string | undefined => statusOf(measure(record), 'steady outside of outages')
  const operations = regularOperations({ everyMs: 30, endMs: 60_000 }).map(slow(20_000, 20_900))
  assert.equal(pause(calm(recordOf([[0, { hold: '60s' }]], operations))), 'pass')
})

void test('blips in which the measuring itself stood still are held against nobody', () => {
  const operations = regularOperations({ everyMs: 100, endMs: 100_000 }).map((each) =>
    each.intendedMs > 10_000 && each.intendedMs % 7000 < 2500 ? { ...each, doneMs: each.intendedMs + 2500 } : each,
  )
  const record = calm(recordOf([[0, { hold: '100s' }]], operations))
  const stall = (fromMs: number) =>
    ({ part: 'machine', kind: 'stall', fromNs: ns(fromMs), toNs: ns(fromMs + 5000), ms: 5000 }) as const
  const stalls = Array.from({ length: 14 }, (_, index) => stall(7000 * (index + 1)))
  const check = (seen: DrillRecord): string | undefined => statusOf(measure(seen), 'steady outside of outages')
  assert.deepEqual([check(record), check({ ...record, stalls })], ['fail', 'pass'])
})

/** A region is lost for 5 s, and service for 10 s; or nothing explains these. */
const outOf = (kind: 'fault' | 'nothing', objectives: Record<string, string>): DrillRecord => {
  const fault = { id: 'outage', kind: 'power-loss', target: 'region a' }
  const operations = regularOperations({ everyMs: 100, endMs: 60_000, out: [[20_000, 30_000]], epochs: [30_000] })
  const struck = recordOf(
    [
      [0, { hold: '20s' }],
      [20_000, { fault }],
      [21_000, { hold: '4s' }],
      [25_000, { heal: 'outage' }],
      [26_000, { hold: '34s' }],
    ],
    operations,
    { objectives },
  )
  return calm(kind === 'fault' ? struck : recordOf([[0, { hold: '60s' }]], operations, { objectives }))
}

void test('what is missed on a machine without a free processor is neither the service’s nor passed, and keeps its figure', () => {
  for (const kind of ['fault', 'nothing'] as const)
    for (const objective of ['rto', 'rto-first-write', 'longest-gap'] as const) {
      const judged = (demanded: string, fromMs: number, toMs: number): string => {
        const samples = starvedSamples(fromMs, toMs)
        const journal = measure({ ...outOf(kind, { [objective]: demanded }), samples })
        const result = journal.objectives.find(({ name }) => name === objective)
        assert.match(result?.measured ?? '', /^(9\.9|10\.[01])\d s/)
        assert.equal(journal.incidents[0]?.restoredMs, journal.rto.restoredMs)
        assert.ok((journal.rto.restoredMs ?? 0) > 9900)
        const reason = /but gate\.b waited .* for a CPU .* ask for less load/.test(result?.measured ?? '')
        return `${result?.status}${reason ? ', told' : ''}`
      }
      assert.deepEqual(
        [judged('8s', 20_000, 22_000), judged('8s', 22_000, 30_000), judged('12s', 22_000, 30_000)],
        ['missed', 'unknown, told', 'met'],
        `${objective} of ${kind}`,
      )
    }
})

void test('an outage that nothing explains fails a drill, but for one of a machine without a free processor', () => {
  const check = (fromMs: number, toMs: number): string | undefined =>
    statusOf(measure({ ...outOf('nothing', {}), samples: starvedSamples(fromMs, toMs) }), 'no unexplained outage')
  assert.deepEqual([check(20_000, 24_000), check(19_000, 30_000)], ['fail', 'unknown'])
})

void test('what broke down right before a fault is the machine’s if that was saturated then, whatever the fault did to service after it', () => {
  const operations = regularOperations({ everyMs: 100, endMs: 60_000, out: [[16_000, 40_000]], epochs: [40_000] })
  const record = recordOf(
    [
      [0, { hold: '20s' }],
      [20_000, { fault: { id: 'outage', kind: 'power-loss', target: 'region a' } }],
      [21_000, { hold: '39s' }],
    ],
    operations,
  )
  const check = (fromMs: number, toMs: number): string | undefined =>
    statusOf(measure({ ...calm(record), samples: starvedSamples(fromMs, toMs) }), 'no unexplained outage')
  assert.deepEqual([check(15_000, 20_000), check(20_000, 40_000)], ['unknown', 'fail'])
})

void test('what is still out in the end fails a drill, but for one of a machine without a free processor', () => {
  const check = (fromMs: number, toMs: number): string | undefined =>
    statusOf(measure({ ...deadAfter('failback'), samples: starvedSamples(fromMs, toMs) }), 'service is back in the end')
  assert.deepEqual([check(0, 60_000), check(47_000, 90_000)], ['fail', 'unknown'])
})

void test('an outage of which the length is known is told before one of which it is not, though neither is held against the service', () => {
  const none = { count: 0, atLeast: 0, unknown: null }
  const outage = (id: string, restored: Timing): DemandedIncident => {
    const rest = { cause: 'fault', refused: false, firstWrite: restored, gap: restored, failed: none } as const
    return {
      ...rest,
      id,
      restored: [restored],
      excuses: { restored: () => 'but the machine was busy' },
      disqualified: {},
    }
  }
  const store = { lostCount: 0, windowMs: 0, atLeast: 0, unknown: null }
  const [rto] = judgeObjectives(runbookShape.shape.objectives.parse({ rto: '8s' }), {
    incidents: [outage('short', unknownTiming('a client was late')), outage('long', measured(78_000))],
    longestGap: measured(0),
    longestGapExcuse: () => null,
    stores: { postgres: store, kafka: store, redis: store },
    interruption: null,
    hasOneRegion: false,
    isSpared: { failbacks: false, moves: false },
    meanGapMs: 30,
  })
  assert.deepEqual([rto?.status, rto?.measured], ['unknown', '78.00 s, but the machine was busy (long)'])
})

void test('a loss is missed on any machine', () => {
  const record = goodRecord()
  const { postgres } = record.finalReads
  assert.ok(postgres)
  const ids = new Set([...postgres.ids].slice(1))
  const runbook = { ...record.runbook, objectives: { rpo: 0 } }
  const lossy = { ...record, runbook, finalReads: { ...record.finalReads, postgres: { ...postgres, ids } } }
  assert.equal(statusOf(measure({ ...lossy, samples: starvedSamples(0, 100_000) }), 'rpo'), 'missed')
})

void test('blips of a machine without a free processor say nothing of the service, and others do', () => {
  const operations = regularOperations({ everyMs: 100, endMs: 100_000 }).map((each) =>
    each.intendedMs > 10_000 && each.intendedMs % 7000 < 2500 ? { ...each, doneMs: each.intendedMs + 2500 } : each,
  )
  const record = calm(recordOf([[0, { hold: '100s' }]], operations))
  const check = (fromMs: number, toMs: number): string | undefined =>
    statusOf(measure({ ...record, samples: starvedSamples(fromMs, toMs) }), 'steady outside of outages')
  assert.deepEqual([check(0, 0), check(0, 40_000), check(0, 90_000)], ['fail', 'fail', 'unknown'])
})
