// Generates the runbook of a game day. It is validated like a built-in runbook, before the game day starts and again
// whenever a step is added.
import { stringify } from 'yaml'
import { isRateLowered } from '#schema/runbook/calibration.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { methodLeaves } from '#schema/runbook/runbook-steps.ts'
import type { TopologySettings } from '#schema/topology/topology.ts'
import type { StepSource } from '#schema/world/interactive-drill.ts'
import type { DrillTraits } from '#schema/runbook/traits.ts'
import { parseDuration } from '#schema/values.ts'
import { isWholeTopology } from '#plan/topology/topology-file.ts'
import { setsTopology } from '#plan/topology/topology-overrides.ts'
import { activatingBlock } from '#plan/runbook/implied-settings.ts'
import { loadBuiltInContent, type LoadedRunbook, parseRunbook } from '#plan/runbook/validate.ts'

export interface GameDaySettings {
  /** The topology's settings, before `set` is applied. */
  readonly topology: TopologySettings | undefined
  readonly set: readonly string[]
  readonly rate?: number | undefined
  readonly durationMs: number
  readonly allowExec?: boolean | undefined
}

export const gameDayName = 'game-day'
const common = { title: 'Game day', objectives: { 'from-topology': true } }
const traits = { hasUnplannedSteps: true, isPacedByPeople: true, preparesSilently: true } satisfies DrillTraits
/** A runbook must end with enough load to measure its last step. */
const finalHold = { minSeconds: 3, operationsPerArea: 10 }

/**
 * Loads the initial runbook of a game day. Its steps never run: they are placeholders, which let the world and the load
 * be prepared before the real steps are known.
 * @throws RunbookInvalid
 */
export async function loadGameDay(settings: GameDaySettings): Promise<LoadedRunbook> {
  const method = [{ manual: 'Any step' }, { hold: `${settings.durationMs}ms` }]
  const content = { ...common, load: { rate: '40/s' }, method }
  const loaded = await loadBuiltInContent(gameDayName, content, { ...settings, canApprove: true, ...traits })
  return { ...loaded, runbook: { ...loaded.runbook, traits: { ...loaded.runbook.traits, ...traits } } }
}

/**
 * Returns the load settings in use, for the saved runbook. That file must state them, because firedrill adjusts the
 * load to the app's speed only for built-in runbooks.
 */
function loadSettingsOf(runbook: Runbook): object {
  const { rate, sample, timeout } = runbook.load
  if (!isRateLowered(runbook)) return { load: { rate: `${rate}/s` } }
  return {
    load: { rate: `${rate}/s`, sample, timeout: `${timeout}ms` },
    'steady-state-hypothesis': { p99: `<= ${runbook['steady-state-hypothesis'].p99}ms` },
  }
}

/** In a runbook, `${` begins a parameter. A note stays text if its `$` is itself the value of a parameter. */
function escapeNote(step: StepSource): StepSource {
  const { note } = step
  return typeof note === 'string' && note.includes('${') ? { note: note.replaceAll('${', '${dollar}{') } : step
}

/** Returns a runbook file with these steps and a final hold. */
export function renderGameDay(running: Runbook, steps: readonly StepSource[]): string {
  const { rate, from } = running.load
  const seconds = Math.max(finalHold.minSeconds, Math.ceil((finalHold.operationsPerArea * from.length) / rate))
  const lastHold = steps.at(-1)?.['hold']
  const endsWithHold = typeof lastHold === 'string' && parseDuration(lastHold) >= 1000 * seconds
  const escaped = steps.map(escapeNote)
  const method = endsWithHold ? escaped : [...escaped, { hold: `${seconds}s` }]
  const topology = running.topology.hasManualFailover && activatingBlock('second-region')
  // The holds between the steps include the time that the people took to decide.
  const hasDecided =
    'decision' in running.parameters && methodLeaves(running).some(({ step }) => step.action?.kind === 'failover')
  let parameters: Record<string, string> | undefined = hasDecided ? { decision: '0s' } : undefined
  if (escaped.some((step, index) => step !== steps[index])) parameters = { ...parameters, dollar: '$' }
  return stringify(
    { ...common, topology, parameters, ...loadSettingsOf(running), method },
    { aliasDuplicateObjects: false },
  )
}

/** Parses the result of `renderGameDay`. @throws RunbookInvalid */
export function parseGameDay(running: Runbook, steps: readonly StepSource[], settings: GameDaySettings): Runbook {
  let { topology, set } = settings
  if (isWholeTopology(topology)) {
    // The running topology already includes the `--set` options, and the requests discovered when the world started.
    topology = running.topology
    set = set.filter((option) => !setsTopology(option))
  }
  return parseRunbook(gameDayName, renderGameDay(running, steps), {
    topology,
    set,
    rate: settings.rate,
    allowExec: settings.allowExec,
    canApprove: true,
    ...traits,
  })
}
