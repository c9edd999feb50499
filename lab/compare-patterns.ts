// The same region loss under every pattern: what each uses, and how fast it comes back.
import type { DrillOptions } from '#drill/run-drill.ts'
import { figuresOf } from '#measure/data-sets.ts'
import { type DataSetFigures, type Journal, withoutSuccess } from '#protocol/journal.ts'
import { isCold, type PatternName, patternNames } from '#protocol/patterns/patterns.ts'
import type { Runbook, Step } from '#protocol/runbook.ts'
import { sum } from '#report/distribution.ts'
import { reasonOf } from '#report/figures.ts'
import { readJournal } from '#report/past-drill.ts'
import { type LoadedRunbook, loadRunbook } from '#runbook/validate.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { runOnce } from './bench/failover.ts'
import type { FinishedRun } from './bench/state.ts'
import { measureUse } from './cost/measure-use.ts'
import type { PatternMeasured, PatternRun } from './patterns/comparison.ts'

export interface PatternOptions extends Pick<DrillOptions, 'drillsFolder' | 'progress' | 'signal'> {
  /** Drills of each pattern. */
  readonly runs: number
  /** Operations per second. */
  readonly rate: number
  /** A world for this runbook, as each drill begins; one of another pattern goes for it. */
  readonly ready: (runbook: Runbook) => Promise<RunningWorld>
}

/** Where nothing may be lost. `steady` comes when service has been back for 3 s, so the hold after it ends at 8 s. */
const lossless = { rpo: '0s', firstHold: '5s', serviceBack: 'steady', outageHold: '5s' } as const
/**
 * Where writes may be lost. No more can be lost than was written, so the load runs for longer than the RPO before the fault. The hold
 * leaves time for service to follow the first write.
 */
const lossy = { rpo: '5s', firstHold: '10s', serviceBack: 'write-acked', outageHold: '12s' } as const

/** Only loss is judged: how long a pattern takes is what is to be found out. Holds are as short as the figures allow. */
export async function regionLossIn(pattern: PatternName, rate: number): Promise<LoadedRunbook> {
  const load = (...set: string[]): Promise<LoadedRunbook> =>
    loadRunbook('region-loss', { set: [`topology.pattern=${pattern}`, ...set], canApprove: false })
  const { commit } = (await load()).runbook.topology
  const { rpo, firstHold, serviceBack, outageHold } = commit === 'async' ? lossy : lossless
  const loaded = await load(
    `objectives={ rpo: ${rpo} }`,
    `load.rate=${rate}/s`,
    `method[0].hold=${firstHold}`,
    ...(isCold(pattern) ? ['method[2].wait-for.within=120s'] : []),
    `method[3].hold=${outageHold}`,
  )
  // A failover may be complete long before service is back.
  const untilBack: Step = { 'wait-for': { event: serviceBack, within: 60_000 } }
  const method = loaded.runbook.method.flatMap((step) =>
    step['wait-for']?.event === 'failover-complete' ? [step, untilBack] : [step],
  )
  return { ...loaded, name: `region-loss-${pattern}`, runbook: { ...loaded.runbook, method } }
}

/**
 * A drill's RTO is that of its worst incident. Patterns are compared by the loss of the region, so any other outage, such as one
 * while the region returns, is a figure of its own. A failback is neither.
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
  const tell = (key: keyof PatternRun, path: string): void => {
    unknown[key] = reasonOf(journal, path) ?? 'service was not back when the load ended'
  }
  if (loss.firstWriteMs === null) tell('firstWriteMs', `${loss.path}.firstWriteMs`)
  if (loss.restoredMs === null && loss.stillOutMs === null) tell('restoredMs', `${loss.path}.restoredMs`)
  const unended = others.find(({ restoredMs }) => restoredMs === null)
  if (unended !== undefined) tell('otherOutageMs', `${unended.path}.restoredMs`)
  const longestMs = Math.max(...others.map((each) => each.restoredMs ?? 0))
  const mostMs = Math.max(...others.map((each) => (each.restoredMs ?? 0) + (each.resolutionMs ?? 0)))
  const other = { otherOutageMs: unended === undefined ? longestMs : null, otherOutageResolutionMs: mostMs - longestMs }
  const { firstWriteMs, firstWriteResolutionMs, restoredMs, resolutionMs, stillOutMs } = loss
  return { ...run, firstWriteMs, firstWriteResolutionMs, restoredMs, resolutionMs, stillOutMs, ...other, unknown }
}

/** A figure over several data sets is unknown as soon as that of one is. @param journal null: the drill left none */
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
  const dataSets = Object.values(journal.dataSets ?? [figuresOf(journal)])
  const elsewhere = dataSets.filter(({ home }) => home !== journal.topology.home)
  const timed = outagesOf(run, journal)
  const unknown = { ...timed.unknown }
  const over = (
    key: keyof PatternRun,
    path: string,
    among: readonly DataSetFigures[],
    valueOf: (dataSet: DataSetFigures) => number | null,
    together = sum,
  ): number | null => {
    const lacking = among.find((each) => valueOf(each) === null)
    if (lacking === undefined) return together(among.flatMap((each) => valueOf(each) ?? []))
    unknown[key] = reasonOf({ ...journal, ...lacking }, path) ?? 'not measured'
    return null
  }
  return {
    ...timed,
    lost: over('lost', 'rpo.postgres.lostCount', dataSets, ({ rpo }) => rpo.postgres.lostCount),
    rpoMs: over(
      'rpoMs',
      'rpo.postgres.windowMs',
      dataSets,
      ({ rpo }) => rpo.postgres.windowMs,
      (all) => Math.max(...all),
    ),
    failedElsewhere: over('failedElsewhere', 'requests.failed', elsewhere, withoutSuccess),
    cpuWaitRatio: journal.machineLoad?.cpuWait?.ratio ?? null,
    unknown,
  }
}

/**
 * Each pattern in a new world, and given as soon as it is done. What Ctrl-C has cut short is left out.
 * @throws EnvironmentError if a world does not come up; the drills before that were given
 */
export async function* measurePatterns(options: PatternOptions): AsyncGenerator<PatternMeasured> {
  const { progress, signal, ready, rate } = options
  try {
    for (const pattern of patternNames) {
      const loaded = await regionLossIn(pattern, rate)
      const fresh = await ready(loaded.runbook)
      const use = await progress
        .step(`What the regions use under load in ${pattern}`, () => measureUse(fresh, loaded.runbook, signal))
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
        // Also the drills before one that was cut short are kept.
        yield { pattern, rate, use, runs }
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
}
