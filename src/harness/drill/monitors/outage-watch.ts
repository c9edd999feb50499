// Measures and explains each outage of a game day as soon as it has ended. It computes the journal of a short part of
// the record, so the result is that of the report, and a long drill does not delay it. For display only.
import { computeJournal } from '#harness/journal/journal.ts'
import { commandKind } from '#harness/measure/incidents/causes.ts'
import { type AreaLoad, type DrillRecord, recordOfDataSet } from '#harness/measure/record.ts'
import { policy } from '#harness/policy.ts'
import { diagnoseWithProducts } from '#harness/products/products.ts'
import { collectLogs } from '#harness/record/collect-logs.ts'
import { stackOf } from '#harness/registry.ts'
import { summarizeDiagnosis } from '#harness/report/diagnosis.ts'
import type { Incident, Journal } from '#schema/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Operation } from '#schema/operation.ts'
import type { Area } from '#schema/sites.ts'
import { formatMs } from '#schema/values.ts'
import { repeat } from '#util/repeat.ts'
import type { Redact } from '#util/secrets.ts'
import type { DataSetLoad } from '../collect/data-set-load.ts'
import { dataSetRecordsOf, type RecordedRun } from '../data-set-records.ts'
import { hangThresholdMs, unmetSteadyStateConditions } from '../steps/steadiness.ts'

const toNs = (ms: number): bigint => BigInt(Math.ceil(ms * 1e6))

const pollMs = 500
/** Long enough for the incident of an earlier fault to settle, as it does in the whole record. */
const leadNs = toNs(policy.stableRecoveryMs + 10_000)
/** An older fault or command is not measured again. */
const maxCauseAgeNs = toNs(180_000)
/** An outage is noticed at most this late. */
const noticeNs = toNs(10_000)
const maxAttempts = 5

interface WatchScope {
  readonly redact: Redact
  readonly originNs: bigint
  /** The hub's wall clock at `originNs`. */
  readonly originWallMs: number
}

interface OutageSource extends WatchScope {
  readonly run: RecordedRun
  readonly load: DataSetLoad
}

/** Runs until the load ends or the result is disposed. */
export function watchOutages(run: RecordedRun, scope: WatchScope): Disposable {
  const watches = new DisposableStack()
  for (const load of run.collector.loads) watches.use(watchDataSet({ ...scope, run, load }))
  return watches
}

function watchDataSet(source: OutageSource): Disposable {
  const { run, load } = source
  const { runbook } = load
  let unsteadyNs: bigint | null = null
  let attempts = 0
  return repeat({ everyMs: pollMs, fixedDelay: true, unref: true }, async () => {
    const estimateNs = run.collector.clock.estimate()
    if (!estimateNs || !load.hasStarted || load.result !== null) return
    const areas = run.steps.countedAreas(runbook.load.from, unsteadyNs ?? estimateNs)
    const nowNs = estimateNs - toNs(load.readAgoMs(areas))
    const queries = { endedSince: load.endedSince.bind(load), hangingIn: load.hangingIn.bind(load) }
    if (unmetSteadyStateConditions({ ...queries, areas, runbook, nowNs, disturbedNs: null }).length > 0) {
      unsteadyNs ??= nowNs
      attempts = 0
      return
    }
    if (unsteadyNs === null) return
    const sinceNs = unsteadyNs - noticeNs
    if (areas.some((area) => load.hangingIn(area, sinceNs, nowNs - toNs(hangThresholdMs(runbook))) > 0)) return
    attempts += 1
    if (attempts > maxAttempts || (await measure(source, { unsteadyNs, nowNs }))) unsteadyNs = null
  })
}

/** Returns false if more operations are needed. */
async function measure(source: OutageSource, { unsteadyNs, nowNs }: Record<'unsteadyNs' | 'nowNs', bigint>) {
  const { options, collector, live } = source.run
  const { world, progress } = options
  const whole = recordUntil(source, nowNs)
  const earliestNs = latestCauseNs(whole, unsteadyNs) - leadNs
  const fromNs = earliestNs > source.load.fromNs ? earliestNs : source.load.fromNs
  const part = sliceRecord(whole, fromNs)
  const logs = await collectLogs({
    world,
    redact: source.redact,
    originNs: fromNs,
    originWallMs: source.originWallMs + sinceMs(whole.originNs, fromNs),
    endNs: nowNs,
    changesNs: part.faults.map(({ firstNs }) => firstNs).filter((ns) => BigInt(ns) >= fromNs),
  })
  const journal = computeJournal({ ...part, ...logs }, stackOf(world.topology), diagnoseWithProducts)
  const incidents = journal.incidents.filter(({ t0 }) => BigInt(t0.ns) >= fromNs)
  for (const incident of incidents) {
    const { t0, restoredMs, title } = incident
    // A planned move only delays writes, and for much less than its restored time.
    if (incident.failed === 0 && ['switchover', 'failback'].includes(incident.cause)) continue
    // An earlier outage may be only partly in the slice.
    if (!restoredMs || BigInt(t0.ns) + toNs(restoredMs) < unsteadyNs - noticeNs) continue
    const cause = collector.loads.length === 1 ? title : `${title} (data set ${whole.dataSet})`
    const isNew = live.showOutage({ t0Ns: t0.ns, durationMs: restoredMs, cause, diagnosis: explain(journal, incident) })
    // Without the cause, which a blind game day hides.
    if (isNew) progress.announce?.(`service is back after an outage of ${formatMs(restoredMs)}`)
  }
  return incidents.every(({ restoredMs }) => restoredMs !== null)
}

/** Lacks the logs, the final reads and the description of the drill. */
function recordUntil({ run, load, originNs }: OutageSource, endNs: bigint): DrillRecord {
  const { collector, drill, options } = run
  const { events, samples } = collector
  const observed = { drill, world: options.world.name, originNs, endNs, operations: load.operations, events, samples }
  const undescribed = { runbookName: '', startedAt: '', command: null, environment: null, wanBytes: null }
  const shared = { ...observed, ...undescribed, logs: [], logSources: [], stalls: [], interruption: null }
  return recordOfDataSet(shared, dataSetRecordsOf(run, [], {})[collector.loads.indexOf(load)]!)
}

function latestCauseNs({ faults, steps }: DrillRecord, untilNs: bigint): bigint {
  const commands = steps.filter((step) => commandKind(step) !== null)
  const timesNs = [...faults.map(({ firstNs }) => firstNs), ...commands.map(({ fromNs }) => fromNs)].map(BigInt)
  const recent = timesNs.filter((ns) => ns <= untilNs && ns > untilNs - maxCauseAgeNs)
  return recent.sort((left, right) => Number(left - right)).at(-1) ?? untilNs
}

/** The record of a drill whose load began at `fromNs`, and consisted of the operations that have been collected. */
function sliceRecord(record: DrillRecord, fromNs: bigint): DrillRecord {
  const isInside = (ns: string): boolean => BigInt(ns) >= fromNs && BigInt(ns) < record.endNs
  const inside = record.operations.filter(({ intendedNs }) => isInside(intendedNs))
  const operations: Operation[] = inside.filter(({ probe }) => probe)
  const areas: Record<Area, AreaLoad> = {}
  for (const area of record.runbook.load.from) {
    const planned = inside.filter((operation) => operation.area === area && !operation.probe)
    planned.sort((left, right) => left.seq - right.seq)
    for (const [seq, operation] of planned.entries()) operations.push({ ...operation, seq })
    areas[area] = { planned: planned.length, sent: planned.length, reason: null }
  }
  return {
    ...record,
    operations,
    load: { fromNs, toNs: record.endNs, areas },
    samples: record.samples.filter(({ atNs }) => isInside(atNs)),
    faults: record.faults.filter(({ healedNs }) => healedNs === null || BigInt(healedNs) >= fromNs),
    steps: record.steps.filter((step) => BigInt(step.toNs) >= fromNs),
  }
}

function explain(journal: Journal, incident: Incident): string[] {
  const { rows = [], sentences = [] } =
    summarizeDiagnosis(journal, incident).find(({ topic }) => topic === 'outage') ?? {}
  const phases = rows.map(({ phase, duration }) => `${phase} ${duration}`).join(', ')
  return [
    ...sentences.filter(({ isCause }) => isCause).map(({ text }) => text),
    ...(rows.length === 0 ? [] : [`Phases: ${phases}.`]),
    ...sentences.filter(({ isCause }) => !isCause).map(({ text }) => text),
  ]
}
