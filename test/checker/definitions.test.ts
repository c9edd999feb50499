// Tests each definition in contributing/measuring.md on examples small enough to verify by hand. Times in ms.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { causesOf, type Cause } from './causes.ts'
import type { Ack, DrillFiles, FinalReadsFile, Op, OperationLine } from './files.ts'
import { computeCheckerMetrics } from './metrics.ts'
import { wilsonInterval } from './error-rate.ts'
import { judgedOperations } from './sporadic.ts'
import { longestGap } from './gaps.ts'
import {
  incidentOf,
  incidentWithoutEpochs,
  provenSplitBrain,
  voidWrites,
  countDuplicateIds,
  splitBrain,
  lossWindowOf,
} from './loss.ts'
import { computeRecovery, type RecoveryQuery } from './restored.ts'

const ns = (ms: number): number => Math.round(ms * 1e6)

function op(intendedMs: number, more: Partial<Op> = {}): Op {
  const intended = ns(intendedMs)
  const common = { area: 'na', seq: 0, isWrite: true, key: `k${intendedMs}`, started: intended, sent: intended }
  const response = {
    done: intended + ns(10),
    outcome: 'ok' as const,
    isStale: false,
    is404: false,
    isProbe: false,
    node: null,
    id: `o${intendedMs}`,
    epoch: 1,
    shed: false,
  }
  return { ...common, intended, ...response, ...more }
}
const failed = (intendedMs: number): Op => op(intendedMs, { outcome: 'failed', id: null, epoch: null })
const ack = (intendedMs: number, epoch: number, more: Partial<Op> = {}): Ack =>
  op(intendedMs, { epoch, ...more }) as Ack

/** One operation every 500 ms from t0 = 10 s. Operations before 12 s fail. */
function query(more: Partial<RecoveryQuery> = {}): RecoveryQuery {
  const operations = Array.from({ length: 20 }, (_, index) => 10_250 + index * 500).map((at) =>
    at < 12_000 ? failed(at) : op(at),
  )
  return {
    operations,
    writes: operations,
    t0: ns(10_000),
    horizons: [ns(20_000)],
    thresholds: { successRate: 0.99, p99: ns(500) },
    newAcks: [],
    firstWrite: Infinity,
    ...more,
  }
}

function causeAt(ms: number, more: Partial<Cause> = {}): Cause {
  const t0 = ns(ms)
  return { cause: 'fault', t0Ns: `${t0}`, t0, lastFault: t0, applied: t0, end: Infinity, isolatedAreas: [], ...more }
}

const topology = { stack: 'reference', regions: ['a', 'b', 'c'] }

void test('recovery lies between the last bad operation and the first good one', () => {
  const restored = computeRecovery(query())
  assert.deepEqual(restored, { kind: 'time', at: ns(2000), from: ns(1750), to: ns(2250), horizon: ns(20_000) })
})

void test('uninterrupted service has a recovery time of 0, bounded by the first operation', () => {
  const operations = query().operations.map((operation) => op(operation.intended / 1e6))
  const restored = computeRecovery(query({ operations }))
  assert.deepEqual(restored, { kind: 'time', at: 0, from: 0, to: ns(250), horizon: ns(20_000) })
})

void test('an outage that outlasts the heal is measured to its end', () => {
  const restored = computeRecovery(query({ horizons: [ns(11_500), ns(14_000), ns(20_000)] }))
  assert.equal(restored.kind === 'time' && restored.at, ns(2000))
  assert.equal(restored.kind === 'time' && restored.horizon, ns(20_000))
})

void test('failures until the end mean still down, and too few operations mean unknown', () => {
  const operations = query().operations.map((operation) => failed(operation.intended / 1e6))
  assert.deepEqual(computeRecovery(query({ operations })), { kind: 'out', atLeast: ns(9750) })
  assert.deepEqual(computeRecovery(query({ operations: operations.slice(0, 4) })), { kind: 'few' })
})

void test('one failure followed by a few successes is not an ongoing outage', () => {
  const operations = [failed(10_500), op(12_000), op(14_000), op(16_000), op(18_000)]
  assert.deepEqual(computeRecovery(query({ operations })), { kind: 'few' })
})

void test('an area is not restored before its own first ack in the new epoch', () => {
  const newAcks = [op(13_000, { epoch: 2, done: ns(13_100) })]
  const restored = computeRecovery(query({ newAcks, firstWrite: ns(12_400) }))
  assert.deepEqual(restored, {
    kind: 'time',
    at: ns(3100),
    from: ns(2750),
    to: ns(3100),
    horizon: ns(20_000),
  })
})

void test('an open gap extends to the end of the load', () => {
  const operations = [op(1000), op(2000), failed(3500), failed(8000)]
  const span = { from: 0, to: ns(9000) }
  assert.deepEqual(longestGap(operations, span, ns(9000)), {
    from: ns(2010),
    to: ns(9000),
    resolution: ns(1490),
    isOpen: true,
    mayGrow: true,
  })
})

void test('a gap that began before a span counts from its beginning, and is cut where the span ends', () => {
  const operations = [op(1000), failed(3000), op(9000)]
  const gap = longestGap(operations, { from: ns(2000), to: ns(4000) }, ns(10_000))
  assert.deepEqual([gap?.from, gap?.to, gap?.isOpen], [ns(1010), ns(4000), false])
})

void test('a lost write is attributed to the fault or command that ended its epoch', () => {
  const causes = [10_000, 20_000].map((at) => causeAt(at))
  const acks = [ack(8000, 1), ack(9000, 1), ack(12_000, 2), ack(19_500, 2), ack(20_200, 2), ack(25_000, 3)]
  const [first, , , late, later] = acks as [Ack, Ack, Ack, Ack, Ack, Ack]
  assert.equal(incidentOf(first, acks, causes), causes[0])
  assert.equal(incidentOf(late, acks, causes), causes[1])
  assert.equal(lossWindowOf([first], ns(10_000), acks.slice(1), causes), ns(10_000 - 8010))
  assert.equal(lossWindowOf([late, later], ns(20_000), acks.slice(0, 3), causes), ns(700))
  assert.equal(incidentOf(ack(30_000, 3), acks, causes), causes[1])
  assert.equal(incidentOf(ack(15_000, 3), acks, causes), causes[1])
})

void test('split brain and shared ids are counted', () => {
  const acks = [ack(1000, 1), ack(2000, 2), ack(2005, 1), ack(2011, 1), ack(3000, 1, { id: 'o1000' })]
  assert.equal(splitBrain(acks).length, 2)
  assert.equal(countDuplicateIds(acks), 1)
})

void test('without epochs, a lost write belongs to the cut of its area, or to a cause in effect', () => {
  const [lost, next] = [ack(50_000, 0), ack(51_000, 0)]
  const indexIn = (...causes: Cause[]): number =>
    causes.indexOf(incidentWithoutEpochs(lost, [lost, next], causes, new Set([lost])) as Cause)
  assert.equal(indexIn(causeAt(1000, { isolatedAreas: ['na'] }), causeAt(40_000)), 0)
  assert.equal(indexIn(causeAt(1000, { isolatedAreas: ['eu'] }), causeAt(40_000)), 1)
  assert.equal(indexIn(causeAt(1000, { end: ns(20_010) }), causeAt(60_000)), 0)
  assert.equal(indexIn(causeAt(1000, { end: ns(20_009) }), causeAt(60_000)), 1)
  assert.equal(indexIn(causeAt(1000, { end: ns(20_009) }), causeAt(90_000)), 0)
})

void test('a write that a command lost is void from the start of the active fault', () => {
  const [lost, script] = [[ack(500, 0), ack(2000, 0), ack(6000, 0)], causeAt(5000, { cause: 'exec' })]
  const attribution = new Map([[script, lost]])
  assert.deepEqual(voidWrites(attribution, [causeAt(1000), script]), lost.slice(1))
  assert.deepEqual(voidWrites(attribution, [causeAt(1000, { end: ns(4000) }), script]), lost.slice(2))
})

void test('without epochs, split brain needs more rollbacks than the promotions explain', () => {
  const count = (rounds: number, promotions: readonly number[], node: string | null): number => {
    const lost = Array.from({ length: rounds }, (_, index) => ack(1000 + index * 100, 0, { node }))
    const rivals = lost.map((_, index) => ack(1050 + index * 100, 0, { node: 'new' }))
    const cause = causeAt(0)
    return provenSplitBrain(new Map([[cause, lost]]), [...lost, ...rivals], [cause], promotions).length
  }
  assert.deepEqual([count(3, [], 'old'), count(3, [1], null)], [2, 2])
  assert.deepEqual(
    [count(2, [], 'old'), count(3, [1, 2, 3], 'old'), count(3, [], null), count(3, [1], 'new')],
    [0, 0, 0, 0],
  )
})

const noReads: FinalReadsFile = { primary: { ids: [], keys: [] }, derived: {} }

function line(seq: number, intendedMs: number): OperationLine {
  const times = {
    intendedNs: `${ns(intendedMs)}`,
    startedNs: `${ns(intendedMs)}`,
    sentNs: `${ns(intendedMs)}`,
    doneNs: `${ns(intendedMs + 10)}`,
  }
  return {
    area: 'na',
    seq,
    kind: 'write',
    key: `k${seq}`,
    ...times,
    outcome: 'ok',
    node: null,
    id: `o${seq}`,
    epoch: 1,
  }
}

function drill(
  operations: readonly OperationLine[],
  planned: number,
  more: Partial<DrillFiles['record']> = {},
): DrillFiles {
  const runbook = {
    method: [],
    topology,
    'steady-state-hypothesis': { 'success-rate': 0.99, p99: 500 },
    load: { timeout: 3000, rate: 10 },
  }
  const load = { fromNs: '0', toNs: `${ns(10_000)}`, areas: { na: { planned } } }
  const record = { runbook, originNs: '0', load, epochBefore: { epoch: 1 }, faults: [], steps: [], stalls: [], ...more }
  return { record, finalReads: noReads, operations, timeline: [] }
}

void test('missing operations make the loss unknown, with a lower bound', () => {
  const { values, atLeast } = computeCheckerMetrics(
    drill([line(0, 1000), line(0, 1000), line(2, 3000), line(5, 12_000)], 3),
  )
  assert.deepEqual(
    ['planned', 'collected', 'missing', 'repeated'].map((name) => values[`collection.na.${name}`]),
    [3, 2, 1, 1],
  )
  assert.equal(values['rpo.postgres.lostCount'], null)
  assert.equal(atLeast['rpo.postgres.lostCount'], 2)
  assert.equal(values['rpo.kafka.lostCount'], null)
  // The missing write may have been acked during the gap.
  assert.equal(values['outage.longestMs'], null)
})

void test('a fault group continues across background faults and ends at any other step', () => {
  const fault = (id: string, at: number, background = false) => ({
    id,
    background,
    firstNs: `${ns(at)}`,
    healBeganNs: null,
    endedNs: null,
  })
  const method = [
    { fault: { id: 'b1' } },
    { fault: { id: 'f1' } },
    { fault: { id: 'b2' } },
    { fault: { id: 'f2' } },
    {},
    { fault: { id: 'f3' } },
    { parallel: [[{ fault: { id: 'f4' } }], { fault: { id: 'f5' } }] },
  ]
  const faults = [
    fault('b1', 1000, true),
    fault('f2', 2500),
    fault('f1', 3000),
    fault('b2', 2000, true),
    fault('f3', 5000),
    fault('f4', 6000),
    fault('f5', 6500),
  ]
  const steps = [{ fromNs: `${ns(7000)}`, action: 'failback' as const }]
  const runbook = {
    method,
    topology,
    'steady-state-hypothesis': { 'success-rate': 0.99, p99: 500 },
    load: { timeout: 3000, rate: 10 },
  }
  const causes = causesOf(drill([], 0, { runbook, faults, steps }), ns(10_000), [])
  assert.deepEqual(
    causes.map(({ cause, t0 }) => [cause, t0 / 1e6]),
    [
      ['fault', 2500],
      ['fault', 5000],
      ['fault', 6000],
      ['fault', 6500],
      ['failback', 7000],
    ],
  )
})

void test('a fault that ended before its heal is counted, unless it expired as planned or was never verified', () => {
  const early = (more: object, heal: string | null = 'f', isRollback = false): number | null | undefined => {
    const fault = { id: 'f', background: false, firstNs: `${ns(1000)}`, healBeganNs: `${ns(5000)}`, endedNs: null }
    const steps = heal === null ? [] : [{ parallel: [[{ heal }]] }]
    const rest = {
      topology,
      'steady-state-hypothesis': { 'success-rate': 0.99, p99: 500 },
      load: { timeout: 3000, rate: 10 },
    }
    const runbook = { method: isRollback ? [] : steps, rollback: isRollback ? steps : [], ...rest }
    return computeCheckerMetrics(drill([], 0, { runbook, faults: [{ ...fault, ...more }] })).values[
      'faults ended before their heal'
    ]
  }
  const ended = { endedNs: `${ns(3000)}`, expired: true }
  assert.equal(early({}), 0)
  assert.equal(early(ended), 1)
  assert.equal(early({ ...ended, healBeganNs: `${ns(3000)}` }), 0)
  assert.equal(early({ ...ended, healBeganNs: null }, null), 0)
  assert.equal(early({ ...ended, healBeganNs: null }, 'f', true), 1)
  assert.equal(early({ ...ended, expired: false, healBeganNs: null }, null), 1)
  assert.equal(early({ ...ended, momentary: true }), 0)
  assert.equal(early({ endedNs: `${ns(1000)}` }), null)
  assert.equal(early({ unmonitoredMs: 10_001 }), null)
})

void test('probes narrow the recovery only if one of them failed', () => {
  const bounds = (...probes: Op[]) => {
    const result = computeRecovery(query({ writes: probes.map((probe) => ({ ...probe, isProbe: true })) }))
    return result.kind === 'time' && [result.from / 1e6, result.to / 1e6]
  }
  assert.deepEqual(bounds(failed(11_980), op(12_010)), [1980, 2010])
  assert.deepEqual(bounds(op(11_700), op(12_010)), [1750, 2250])
})

void test('errors are sporadic unless they follow a fault, form a run or are dense', () => {
  const setting = { files: drill([], 0), causes: [causeAt(0)], thresholds: query().thresholds }
  const count = (...badMs: number[]): number => {
    const operations = Array.from({ length: 150 }, (_, index) =>
      (badMs.includes(index * 100) ? failed : op)(index * 100),
    )
    return judgedOperations(setting, operations).filter(({ isSporadic }) => isSporadic).length
  }
  assert.deepEqual([count(2900), count(3000)], [0, 1])
  assert.deepEqual([count(5000, 5100), count(5000, 5100, 5200)], [2, 0])
  const six = [5000, 5200, 5400, 5600, 5800, 6000]
  assert.deepEqual([count(...six), count(...six, 6200)], [6, 0])
})

void test('the Wilson interval of 81 in 263 is that of Newcombe (1998)', () => {
  const { low, high } = wilsonInterval(81, 263)
  assert.deepEqual([low.toFixed(4), high.toFixed(4)], ['0.2553', '0.3662'])
})
