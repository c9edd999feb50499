// Runs many short drills in one world and reports the distributions of downtime and data loss.
import { type TopologySettings } from '#harness/runbook/topology-file.ts'
import { type Step } from '#protocol/runbook.ts'
import { countUnsuccessfulRequests, type Journal } from '#protocol/journal.ts'
import { messageOf } from '#runtime/message-of.ts'
import { prepareWorld } from '#harness/drill/ready-world.ts'
import { formatExcludedCounts } from '#harness/report/compare.ts'
import { unknownReason } from '#harness/report/format-metrics.ts'
import { formatCount } from '#harness/report/format.ts'
import { type DrillOptions, runDrill } from '#harness/drill/run-drill.ts'
import { topologyOptions } from '#world/topology-environment.ts'
import { loadRunbook, type LoadedRunbook } from '#harness/runbook/validate.ts'
import { distribution, renderTable, type Distribution } from '#harness/report/distribution.ts'
import type { BenchOptions, BenchResult } from '#test/bench/bench.ts'
import { resumeState, writeState, type FinishedRun } from './state.ts'

export interface FailoverBenchOptions extends BenchOptions {
  /** Number of runs per runbook. */
  readonly runs: number
  readonly runbooks: readonly LoadedRunbook[]
  /** Stores the finished runs, so that an interrupted benchmark can resume. */
  readonly stateFile: string
}

function defaultRunbooks(): readonly string[] {
  return ['region-loss', 'region-partition', 'region-freeze']
}

const firstHoldMs = 5000
/** Time to recover after a fault or a failback, plus the 3 s window that proves the recovery. */
const recoveryHoldMs = 7000

/** Caps the duration of each `hold` step. */
export function shortenHolds(method: readonly Step[]): readonly Step[] {
  return method.map((step, index) => {
    if (step.hold === undefined) return step
    const longest = index === 0 ? firstHoldMs : recoveryHoldMs
    return { ...step, hold: Math.min(step.hold, longest) }
  })
}

/** The journal path of each metric. */
const paths = {
  firstWriteMs: 'rto.firstWriteMs',
  restoredMs: 'rto.restoredMs',
  longestGapMs: 'outage.longestMs',
  failbackGapMs: 'failback.outageMs',
  failbackFailed: 'failback.failed',
  lost: 'rpo.STORE.lostCount',
  splitBrain: 'splitBrain.count',
  failedRequests: 'requests.failed',
} as const

const primaryStore = ({ stack }: Journal): string => stack.stores[0]?.name ?? ''

function unknownOf(journal: Journal): Readonly<Record<string, string>> {
  const reasons = Object.entries(paths).map(
    ([key, path]) => [key, unknownReason(journal, path.replace('STORE', primaryStore(journal)))] as const,
  )
  return Object.fromEntries(reasons.filter(([, reason]) => reason !== null)) as Record<string, string>
}

export function summarizeRun(journal: Journal, folder: string): FinishedRun {
  return {
    runbook: journal.runbook,
    folder,
    verdict: journal.verdict,
    why: [
      ...(journal.interruption === null ? [] : [journal.interruption]),
      ...journal.objectives.filter((each) => each.status !== 'met').map((each) => `${each.name} ${each.measured}`),
      ...journal.checks.filter((each) => each.status !== 'pass').map((each) => `${each.name}: ${each.reason}`),
    ].join('; '),
    firstWriteMs: journal.rto.firstWriteMs,
    restoredMs: journal.rto.restoredMs,
    longestGapMs: journal.outage.longestMs,
    failbackGapMs: journal.failback.outageMs,
    failbackFailed: journal.failback.failed,
    lost: journal.rpo[primaryStore(journal)]?.lostCount ?? null,
    splitBrain: journal.splitBrain.count,
    failedRequests: countUnsuccessfulRequests(journal),
    tookMs: journal.durationMs,
    firstWriteResolutionMs: journal.rto.firstWriteResolutionMs,
    resolutionMs: journal.rto.resolutionMs,
    unknown: unknownOf(journal),
    stillOutMs: journal.rto.stillOutMs,
  }
}

/** A run that failed without a journal. It is counted, with every metric unknown. */
function brokenRun(runbook: string, error: unknown): FinishedRun {
  const why = `the drill failed with an error: ${messageOf(error)}`
  return {
    runbook,
    folder: null,
    verdict: 'unknown',
    why: messageOf(error),
    firstWriteMs: null,
    restoredMs: null,
    longestGapMs: null,
    failbackGapMs: null,
    failbackFailed: null,
    lost: null,
    splitBrain: null,
    failedRequests: null,
    tookMs: null,
    firstWriteResolutionMs: null,
    resolutionMs: null,
    unknown: Object.fromEntries(Object.keys(paths).map((key) => [key, why])),
    stillOutMs: null,
  }
}

/** Higher than the rate in the built-in runbooks, for better time resolution. */
const benchedRate = 'load.rate=100/s'

/** Loads a runbook with shortened holds. Only the default runbooks get the higher load rate. */
export async function loadBenchRunbook(name: string, topology: TopologySettings = {}): Promise<LoadedRunbook> {
  const set = defaultRunbooks().includes(name) ? [benchedRate] : []
  const loaded = await loadRunbook(name, { set, topology, canApprove: false })
  return { ...loaded, runbook: { ...loaded.runbook, method: [...shortenHolds(loaded.runbook.method)] } }
}

/** Loads the named runbooks, or the defaults if `names` is empty. @throws RunbookInvalid if one does not suit the topology */
export async function loadBenchRunbooks(
  names: readonly string[],
  topology: TopologySettings,
): Promise<readonly LoadedRunbook[]> {
  const runbooks: LoadedRunbook[] = []
  for (const name of names.length > 0 ? names : defaultRunbooks()) runbooks.push(await loadBenchRunbook(name, topology))
  return runbooks
}

/** Runs one drill in a prepared world. An error becomes a run with the verdict `unknown`. */
export async function runOnce(options: Omit<DrillOptions, 'approve'>): Promise<FinishedRun> {
  return runDrill({ ...options, approve: () => Promise.resolve(false) })
    .then(({ journal, folder }) => summarizeRun(journal, folder))
    .catch((error: unknown) => brokenRun(options.loaded.name, error))
}

/** Interleaves the runbooks, so that changes in machine load affect them equally. */
export async function benchFailover(options: FailoverBenchOptions): Promise<BenchResult> {
  const { runbooks, stateFile, signal } = options
  const images = [...new Set((await options.world.containers()).map((each) => each.image))].sort()
  const topology = topologyOptions(options.world.topology).trim()
  const parameters = { runs: options.runs, runbooks: runbooks.map((each) => each.name), images, topology }
  let finished = await resumeState(stateFile, parameters)
  let { world } = options
  const save = (complete: boolean): Promise<void> =>
    writeState(stateFile, {
      asked: parameters,
      complete,
      runs: [...finished],
      metrics: distributionsOf(finished, parameters.runbooks),
    })
  for (let run = 0; run < options.runs; run += 1) {
    for (const loaded of runbooks) {
      if (signal.aborted) return summarizeFailoverBench(finished, parameters.runbooks)
      if (finished.filter((each) => each.runbook === loaded.name).length > run) continue
      world = await prepareWorld(world, { ...options, runbook: loaded.runbook })
      const ended = await runOnce({ ...options, world, loaded, seed: run + 1 })
      // Discard a run that was interrupted by Ctrl-C.
      if (signal.aborted) return summarizeFailoverBench(finished, parameters.runbooks)
      finished = [...finished, ended]
      await save(false)
    }
  }
  await save(true)
  return summarizeFailoverBench(finished, parameters.runbooks)
}

const columns = [
  ['first write', 'firstWriteMs'],
  ['restored', 'restoredMs'],
  ['longest gap', 'longestGapMs'],
  ['failback gap', 'failbackGapMs'],
  ['failback failed', 'failbackFailed'],
  ['lost', 'lost'],
  ['split brain', 'splitBrain'],
  ['failed requests', 'failedRequests'],
  ['run took', 'tookMs'],
] as const

type Distributions = Readonly<Record<string, Readonly<Record<string, Distribution | null>>>>

function distributionsOf(finished: readonly FinishedRun[], names: readonly string[]): Distributions {
  return Object.fromEntries(
    names.map((name) => {
      const runs = finished.filter((each) => each.runbook === name)
      return [name, Object.fromEntries(columns.map(([, key]) => [key, distribution(runs.map((each) => each[key]))]))]
    }),
  )
}

/** Describes the runs that have no value for a metric, such as `2 unknown, 1 not recovered`. */
export function describeExcludedRuns(runs: readonly FinishedRun[], key: string): string {
  const stillOut = key === 'restoredMs' ? runs.filter((each) => each.stillOutMs !== null).length : 0
  return formatExcludedCounts({ stillOut, unknown: runs.filter((each) => each.unknown[key] !== undefined).length })
}

const maxReasons = 10

/** Formats one line per distinct reason, with the metrics that it left unknown and the number of runs. */
function reasonLines(finished: readonly FinishedRun[]): readonly string[] {
  const titles = new Map<string, string>(columns.map(([title, key]) => [key, title]))
  const all = finished.flatMap((run) => Object.entries(run.unknown).map(([key, reason]) => ({ run, key, reason })))
  const byReason = [...Map.groupBy(all, ({ reason }) => reason)]
  const lines = byReason.map(([reason, found]) => {
    const metrics = [...new Set(found.map(({ key }) => titles.get(key) ?? key))].join(', ')
    return `unknown in ${formatCount(new Set(found.map(({ run }) => run)).size, 'run')}: ${metrics}: ${reason}`
  })
  const rest = lines.length - maxReasons
  return [...lines.slice(0, maxReasons), ...(rest > 0 ? [`and ${formatCount(rest, 'more reason')}`] : [])]
}

function tableOf(finished: readonly FinishedRun[], names: readonly string[], distributions: Distributions): string {
  const rows = names.flatMap((name) => {
    const runs = finished.filter((each) => each.runbook === name)
    const passed = runs.filter((each) => each.verdict === 'pass').length
    return columns.map(([title, key], index) => {
      const of = distributions[name]?.[key] ?? null
      const unit = key.endsWith('Ms') ? ' ms' : ''
      const cells =
        of === null
          ? ['0', '-', '-', '-']
          : [String(of.n), ...[of.min, of.median, of.max].map((each) => `${Math.round(each)}${unit}`)]
      return [
        index === 0 ? `${name} (${passed} of ${runs.length} passed)` : '',
        title,
        ...cells,
        describeExcludedRuns(runs, key),
      ]
    })
  })
  return renderTable([['runbook', 'metric', 'n', 'min', 'median', 'max', 'excluded'], ...rows])
}

/** Lists the runs that did not pass and the reasons for unknown metrics. */
export function describeRunProblems(finished: readonly FinishedRun[]): readonly string[] {
  const troubles = finished
    .filter((each) => each.verdict !== 'pass')
    .map((each) => `${each.verdict}  ${each.runbook}: ${each.why}${each.folder === null ? '' : ` (${each.folder})`}`)
  return [...troubles, ...reasonLines(finished)]
}

export function worstVerdict(finished: readonly Pick<FinishedRun, 'verdict'>[]): BenchResult['verdict'] {
  const verdicts = finished.map((each) => each.verdict)
  return verdicts.find((each) => each === 'fail') ?? verdicts.find((each) => each === 'unknown') ?? 'pass'
}

export function summarizeFailoverBench(finished: readonly FinishedRun[], names: readonly string[]): BenchResult {
  const distributions = distributionsOf(finished, names)
  const lines = describeRunProblems(finished)
  return {
    screen: [tableOf(finished, names, distributions), ...(lines.length === 0 ? [] : ['', ...lines])].join('\n'),
    json: { metrics: distributions, runs: finished },
    verdict: worstVerdict(finished),
  }
}
