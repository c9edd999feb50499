// The same region loss under every pattern: what each costs, and how fast it comes back.
import type { DrillOptions } from '#drill/run-drill.ts'
import { type PatternName, patternNames, patterns } from '#protocol/patterns/patterns.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { distribution, renderTable } from '#report/distribution.ts'
import { formatMs } from '#runbook/objectives.ts'
import { type LoadedRunbook, loadRunbook } from '#runbook/validate.ts'
import { pause } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { BenchResult } from './bench/bench.ts'
import { notInN, runOnce, troubleLines, worstVerdict } from './bench/failover.ts'
import { useOf } from './bench/footprint.ts'
import type { FinishedRun } from './bench/state.ts'

/** Processes that have just started still compile and collect. */
const restMs = 10_000
const useSpanMs = 10_000

export interface PatternOptions extends Pick<DrillOptions, 'drillsFolder' | 'progress' | 'signal'> {
  /** Drills of each pattern. */
  readonly runs: number
  /** A world for this runbook, as each drill begins; one of another pattern goes for it. */
  readonly ready: (runbook: Runbook) => Promise<RunningWorld>
}

export interface PatternMeasured {
  readonly pattern: PatternName
  /** Of all standby regions together, without load. Home is the same in every pattern. */
  readonly standbys: { readonly cores: number; readonly memoryMb: number }
  readonly runs: readonly FinishedRun[]
}

/** Only loss is judged: how long a pattern takes is what is to be found out. */
async function regionLossIn(pattern: PatternName): Promise<LoadedRunbook> {
  const set = [`topology.pattern=${pattern}`, 'objectives={ rpo: 0s }', 'method[0].hold=5s']
  return { ...(await loadRunbook('region-loss', { set, canApprove: false })), name: `region-loss-${pattern}` }
}

async function standbyUse(world: RunningWorld, signal: AbortSignal): Promise<PatternMeasured['standbys']> {
  const { regions, home } = world.topology
  await pause(restMs, signal)
  const containers = (await world.containers()).filter(
    ({ site, state }) => state === 'running' && regions.some((region) => region === site && region !== home),
  )
  const rows = await useOf(world, containers, useSpanMs, signal)
  const sum = (key: 'cores' | 'memoryMb'): number => rows.reduce((all, row) => all + row[key], 0)
  return { cores: sum('cores'), memoryMb: sum('memoryMb') }
}

/**
 * Each pattern in a new world. What Ctrl-C has cut short is left out.
 * @throws EnvironmentError if a world does not come up
 */
export async function measurePatterns(options: PatternOptions): Promise<readonly PatternMeasured[]> {
  const { progress, signal, ready } = options
  const measured: PatternMeasured[] = []
  try {
    for (const pattern of patternNames) {
      const loaded = await regionLossIn(pattern)
      const fresh = await ready(loaded.runbook)
      const standbys = await progress.step(`What the standbys use in ${pattern}`, () => standbyUse(fresh, signal))
      const runs: FinishedRun[] = []
      measured.push({ pattern, standbys, runs })
      for (let seed = 1; seed <= options.runs; seed += 1) {
        const ended = await runOnce({ ...options, world: await ready(loaded.runbook), loaded, seed })
        signal.throwIfAborted()
        runs.push(ended)
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
  return measured
}

/** `median (min to max)`, with the runs that are not in it. */
function spread(
  runs: readonly FinishedRun[],
  key: 'firstWriteMs' | 'restoredMs' | 'lost',
  shown: (value: number) => string,
): string {
  const of = distribution(runs.map((each) => each[key]))
  const range = of === null || of.min === of.max ? '' : ` (${shown(of.min)} to ${shown(of.max)})`
  const words = [of === null ? '' : `${shown(of.median)}${range}`, notInN(runs, key)]
  return words.filter((each) => each !== '').join(', ') || 'unknown'
}

export function patternTable(measured: readonly PatternMeasured[]): BenchResult {
  const rows: Readonly<Record<string, (each: PatternMeasured) => string>> = {
    '': ({ pattern }) => pattern,
    'DR level': ({ pattern }) => String(patterns[pattern].level),
    'RTO, as guides say': ({ pattern }) => patterns[pattern].quoted.rto,
    'RPO, as guides say': ({ pattern }) => patterns[pattern].quoted.rpo,
    drills: ({ runs }) => String(runs.length),
    'RTO, first write': ({ runs }) => spread(runs, 'firstWriteMs', formatMs),
    'RTO, restored': ({ runs }) => spread(runs, 'restoredMs', formatMs),
    'acked writes lost': ({ runs }) => spread(runs, 'lost', String),
    'standbys: memory': ({ standbys }) => `${standbys.memoryMb.toFixed(0)} MB`,
    'standbys: processors': ({ standbys }) => standbys.cores.toFixed(2),
    'needs the provisioner': ({ pattern }) => (patterns[pattern].standby === null ? 'no' : 'yes'),
  }
  const all = measured.flatMap(({ runs }) => runs)
  const screen = [
    renderTable(Object.entries(rows).map(([title, cell]) => [title, ...measured.map(cell)])),
    '',
    'Times are medians, with the shortest and the longest. A container starts in a second, where a machine takes minutes.',
    'Standbys: what all standby regions use without load. etcd and a controller run in every region, in every pattern.',
    ...troubleLines(all),
  ]
  return { screen: screen.join('\n'), json: measured, verdict: worstVerdict(all) }
}
