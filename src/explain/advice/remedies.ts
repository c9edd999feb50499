// Fits a library's remedies to the installed versions and to the user's objective.
import {
  type ClientFacts,
  type Instructions,
  placeholder,
  type Remedy,
  type Requirement,
} from '#schema/journal/client-library.ts'
import { appRecoveryLimitMs } from '#schema/runbook/runbook.ts'

/** The limit of `app-recovery` in milliseconds, or `shortest` if a request should wait as briefly as is safe. */
export type TimeoutGoal = number | 'shortest'

const defaultLimitMs = appRecoveryLimitMs({})

export const retryWarning =
  'A write that times out or loses its connection may still be applied. Retry it only if it is idempotent, and check your framework, job queue and proxy, which may retry by default.'

/** The timeouts for a goal, in whole seconds, which some settings require. */
export function timeoutsOf({ timeouts }: Remedy, goal: TimeoutGoal): Readonly<Record<string, number>> {
  const limitMs = goal === 'shortest' ? 0 : goal - (goal % 1000)
  const entries = Object.entries(timeouts).map(
    ([name, { seconds, min }]) => [name, Math.max(min, Math.floor((seconds * limitMs) / defaultLimitMs))] as const,
  )
  return Object.fromEntries(entries)
}

function explainTimeouts(remedy: Remedy, goal: TimeoutGoal): string {
  const timeouts = timeoutsOf(remedy, goal)
  const areShortest = Object.entries(remedy.timeouts).every(([name, { min }]) => timeouts[name] === min)
  if (goal === 'shortest' || areShortest)
    return 'firedrill advises nothing shorter than these timeouts. Raise them together if a normal call can take that long.'
  return `The timeouts follow from the objective \`app-recovery: ${goal / 1000}s\`. If you allow more time, firedrill advises longer ones.`
}

export function instructionsOf(remedy: Remedy, goal: TimeoutGoal = defaultLimitMs): Instructions {
  const { cures, limitation, where, snippet, server, costs, docs, tested } = remedy
  const timeouts = timeoutsOf(remedy, goal)
  const fill = (text: string): string =>
    text.replaceAll(placeholder, (_, name: string, inMs?: string) => String(timeouts[name]! * (inMs ? 1000 : 1)))
  const notes = costs.map(fill)
  if (Object.keys(timeouts).length > 0) notes.push(explainTimeouts(remedy, goal))
  if (cures.some((symptom) => ['hung', 'blocking', 'duplicates'].includes(symptom))) notes.push(retryWarning)
  const filled = {
    where,
    snippet: fill(snippet),
    server: server === undefined ? null : fill(server),
    notes,
    docs,
    tested,
  }
  return limitation === undefined ? filled : { limitation, ...filled }
}

export const compareVersions = new Intl.Collator('en', { numeric: true }).compare

/** The requirements that are not met, or not known to be. */
function openRequirements({ since }: Remedy, versions: ClientFacts['versions']): readonly Requirement[] {
  return Object.entries(since)
    .map(([name, minimum]) => ({ name, minimum, installed: versions?.[name] ?? null }))
    .filter(({ minimum, installed }) => installed === null || compareVersions(installed, minimum) < 0)
}

export interface Choice {
  /** The remedy; null if there is none, or if the installed version is too old for each. */
  readonly remedy: Remedy | null
  readonly requirements: readonly Requirement[]
}

/**
 * Prefers a remedy whose version requirements are known to be met over one whose requirements may be met.
 * @param remedies sorted with those for the newest versions first
 */
export function chooseByVersion(remedies: readonly Remedy[], versions: ClientFacts['versions']): Choice {
  const choices = remedies.map((remedy) => ({ remedy, requirements: openRequirements(remedy, versions) }))
  const certain = choices.find(({ requirements }) => requirements.length === 0)
  const possible = choices.findLast(({ requirements }) => requirements.every(({ installed }) => installed === null))
  return certain ?? possible ?? { remedy: null, requirements: choices.at(-1)?.requirements ?? [] }
}
