// Runs the same region loss under every pattern, measuring resource usage and recovery time.
import { isReference } from '#protocol/reference/topology.ts'
import type { DrillOptions } from '#harness/drill/run-drill.ts'
import { summarizeDataSet } from '#harness/measure/verdict/data-sets.ts'
import { type DataSetMetrics, type Journal, countUnsuccessfulRequests } from '#protocol/journal.ts'
import { isCold } from '#protocol/reference/patterns/patterns.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { sum } from '#harness/report/distribution.ts'
import { unknownReason } from '#harness/report/format-metrics.ts'
import { readJournal } from '#harness/report/past-drill.ts'
import { type LoadedRunbook, loadRunbook } from '#harness/runbook/validate.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { runOnce } from '#harness/lab/bench/failover.ts'
import type { FinishedRun } from '#harness/lab/bench/state.ts'
import { measureUsage } from './cost/measure-usage.ts'
import { type ComparedName, comparedNames, multiWriter } from './patterns/compared.ts'
import type { PatternMeasurement, PatternRun } from './patterns/comparison.ts'

export interface PatternOptions extends Pick<DrillOptions, 'drillsFolder' | 'progress' | 'signal'> {
  /** Number of drills per pattern. */
  readonly runs: number
  /** Operations per second. */
  readonly rate: number
  /** Provides a healthy world before each drill, replacing the current one if its pattern differs. */
  readonly ready: (runbook: Runbook) => Promise<RunningWorld>
}

/** Settings for quorum commit. `steady` fires 3 s after recovery, so the hold that follows ends 8 s after recovery. */
const lossless = { rpo: '0s', firstHold: '5s', serviceBack: 'steady', outageHold: '5s' } as const
/**
 * Settings for async commit. The load must run for longer than the RPO before the fault, or the objective could not be
 * missed. The outage hold leaves time for full recovery after the first write.
 */
const lossy = { rpo: '5s', firstHold: '10s', serviceBack: 'write-acked', outageHold: '12s' } as const

/** Loads `region-loss` for a pattern, with minimal holds. It has no RTO objective, because the RTO is being compared. */
export async function loadRegionLossRunbook(pattern: ComparedName, rate: number): Promise<LoadedRunbook> {
  const name = `region-loss-${pattern}`
  if (pattern === multiWriter) {
    const set = [`topology.stack=${pattern}`, 'objectives={ rpo: 0s }', `load.rate=${rate}/s`]
    return { ...(await loadRunbook('region-loss', { set, canApprove: false })), name }
  }
  const load = (...set: string[]): Promise<LoadedRunbook> =>
    loadRunbook('region-loss', { set: [`topology.pattern=${pattern}`, ...set], canApprove: false })
  const { topology } = (await load()).runbook
  const { rpo, firstHold, serviceBack, outageHold } =
    isReference(topology) && topology.commit === 'async' ? lossy : lossless
  const loaded = await load(
    `objectives={ rpo: ${rpo} }`,
    `load.rate=${rate}/s`,
    `method[0].hold=${firstHold}`,
    ...(isCold(pattern) ? ['method[2].wait-for.within=120s'] : []),
    `method[3].wait-for.event=${serviceBack}`,
    `method[4].hold=${outageHold}`,
  )
  return { ...loaded, name }
}

/**
 * A drill's RTO is that of its worst incident, but patterns are compared on the region loss alone. Other outages, such as
 * one while the region rejoins, are reported as `otherOutageMs`. Failbacks are ignored.
 */
function outagesOf(
  run: FinishedRun,
  journal: Journal,
): FinishedRun & Pick<PatternRun, 'otherOutageMs' | 'otherOutageResolutionMs'> {
  const outages = journal.incidents
    .map((each, index) => ({ ...each, path: `incidents[${index}]` }))
    .filter(({ cause }) => cause !== 'failback')
  const loss = outages.find(({ cause }) => cause === 'fault')
  const others = outages.filter((each) => each !== loss)
  const isHealedByMethod = journal.steps.some(({ kind }) => kind === 'heal')
  if (journal.interruption !== null && !isHealedByMethod) {
    const reason = 'the drill ended early, so its cleanup may have restored service'
    const unknown = { ...run.unknown, firstWriteMs: reason, restoredMs: reason, otherOutageMs: reason }
    return { ...run, firstWriteMs: null, restoredMs: null, otherOutageMs: null, otherOutageResolutionMs: 0, unknown }
  }
  if (loss === undefined || others.length === 0) return { ...run, otherOutageMs: 0, otherOutageResolutionMs: 0 }
  const { firstWriteMs: _, restoredMs: __, ...unknown } = run.unknown
  const markUnknown = (key: keyof PatternRun, path: string): void => {
    unknown[key] = unknownReason(journal, path) ?? 'service was not back when the load ended'
  }
  if (loss.firstWriteMs === null) markUnknown('firstWriteMs', `${loss.path}.firstWriteMs`)
  if (loss.restoredMs === null && loss.stillOutMs === null) markUnknown('restoredMs', `${loss.path}.restoredMs`)
  const unended = others.find(({ restoredMs }) => restoredMs === null)
  if (unended !== undefined) markUnknown('otherOutageMs', `${unended.path}.restoredMs`)
  const longestMs = Math.max(...others.map((each) => each.restoredMs ?? 0))
  const upperBoundMs = Math.max(...others.map((each) => (each.restoredMs ?? 0) + (each.resolutionMs ?? 0)))
  const other = {
    otherOutageMs: unended === undefined ? longestMs : null,
    otherOutageResolutionMs: upperBoundMs - longestMs,
  }
  const { firstWriteMs, firstWriteResolutionMs, restoredMs, resolutionMs, stillOutMs } = loss
  return { ...run, firstWriteMs, firstWriteResolutionMs, restoredMs, resolutionMs, stillOutMs, ...other, unknown }
}

/** Aggregates over data sets. A metric is unknown if it is unknown for any of them. @param journal null if none was written */
export function patternRunOf(run: FinishedRun, journal: Journal | null): PatternRun {
  if (journal === null) {
    const unknown = { ...run.unknown, rpoMs: run.unknown['lost'] ?? run.why }
    return {
      ...run,
      rpoMs: null,
      otherOutageMs: null,
      otherOutageResolutionMs: 0,
      failedElsewhere: null,
      cpuWaitRatio: null,
      unknown,
    }
  }
  const dataSets = Object.values(journal.dataSets ?? [summarizeDataSet(journal)])
  const elsewhere = dataSets.filter(({ home }) => home !== journal.topology.home)
  const timed = outagesOf(run, journal)
  const unknown = { ...timed.unknown }
  const aggregate = (
    key: keyof PatternRun,
    path: string,
    among: readonly DataSetMetrics[],
    valueOf: (dataSet: DataSetMetrics) => number | null,
    combine = sum,
  ): number | null => {
    const unmeasured = among.find((each) => valueOf(each) === null)
    if (unmeasured === undefined) return combine(among.flatMap((each) => valueOf(each) ?? []))
    unknown[key] = unknownReason({ ...journal, ...unmeasured }, path) ?? 'not measured'
    return null
  }
  return {
    ...timed,
    lost: aggregate('lost', 'rpo.postgres.lostCount', dataSets, ({ rpo }) => rpo['postgres']?.lostCount ?? null),
    rpoMs: aggregate(
      'rpoMs',
      'rpo.postgres.windowMs',
      dataSets,
      ({ rpo }) => rpo['postgres']?.windowMs ?? null,
      (all) => Math.max(...all),
    ),
    failedElsewhere: aggregate('failedElsewhere', 'requests.failed', elsewhere, countUnsuccessfulRequests),
    cpuWaitRatio: journal.machineLoad?.cpuWait?.ratio ?? null,
    unknown,
  }
}

/**
 * Measures each pattern in a new world and yields its result immediately. A drill interrupted by Ctrl-C is discarded.
 * @throws EnvironmentError if a world fails to start, after yielding the drills completed so far
 */
export async function* measurePatterns(options: PatternOptions): AsyncGenerator<PatternMeasurement> {
  const { progress, signal, ready, rate } = options
  try {
    for (const pattern of comparedNames) {
      const loaded = await loadRegionLossRunbook(pattern, rate)
      const fresh = await ready(loaded.runbook)
      const use = await progress
        .step(`Measure resource usage under load in ${pattern}`, () => measureUsage(fresh, loaded.runbook, signal))
        .then((regions) => ({ regions }))
        .catch((error: unknown) => ({ unknown: messageOf(error) }))
      signal.throwIfAborted()
      const runs: PatternRun[] = []
      try {
        for (let seed = 1; seed <= options.runs; seed += 1) {
          const ended = await runOnce({ ...options, world: await ready(loaded.runbook), loaded, seed })
          signal.throwIfAborted()
          runs.push(patternRunOf(ended, ended.folder === null ? null : await readJournal(ended.folder)))
        }
      } finally {
        // Keep the completed drills even after an error or interruption.
        yield { pattern, rate, use, runs }
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
}
