// Terminal output of a fuzzing session: one line per run, plus details of any problems.
import { regionInTarget } from '#schema/fault-target.ts'
import type { Journal } from '#schema/journal.ts'
import { formatRequestCounts } from '#harness/report/format-metrics.ts'
import type { InvariantCheck } from '#schema/fuzz.ts'
import type { PlannedCommand, PlannedFault } from './schedule.ts'
import type { FuzzRun } from './evaluate.ts'

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)}s`
}

/** Options omitted from the output, because they affect the drill's evaluation and not the fault. */
const hiddenOptions: ReadonlySet<string> = new Set(['background', 'optional'])

function faultText({ spec, fromMs, toMs }: PlannedFault): string {
  const { kind, target, ...others } = spec
  const options = Object.entries(others).filter(([name]) => !hiddenOptions.has(name))
  const more = options.map(([name, value]) => `${name} ${String(value)}`)
  const text = [`${kind} ${regionInTarget(target) ?? target}`, ...more].join(' ')
  return `${text} ${seconds(fromMs)}-${seconds(toMs)}`
}

function formatCommand({ action, to, atMs }: PlannedCommand, error: string | null): string {
  return `${action}${to === null ? '' : ` to ${to}`} at ${seconds(atMs)}${error === null ? '' : ' refused'}`
}

/** Returns the error of each operator command in sequence, or null for an accepted command. */
function commandErrors({ journal }: FuzzRun): readonly (string | null)[] {
  return journal?.steps.filter((step) => step.kind === 'action').map((step) => step.failed) ?? []
}

function requestsText(journal: Journal): string {
  const { text, why } = formatRequestCounts(journal)
  return why === null ? text.replaceAll(',', '') : `requests ${text}`
}

export function describeChecks(checks: readonly InvariantCheck[], status: InvariantCheck['status']): readonly string[] {
  return checks
    .filter((each) => each.status === status)
    .map((each) => `${each.invariant} (${each.variant}): ${each.reason}`)
}

/** One line per invariant with the number of conclusive checks of each variant. */
export function formatInvariantCounts(names: readonly string[], checks: readonly InvariantCheck[]): readonly string[] {
  return names.map((name) => {
    const own = checks.filter(({ invariant, status }) => invariant === name && status !== 'unknown')
    const counts = [...Map.groupBy(own, ({ variant }) => variant)].map(
      ([variant, { length }]) => `${length} ${variant}`,
    )
    return `${name}: ${own.length === 0 ? 'never checked' : `${own.length} checked (${counts.join('; ')})`}`
  })
}

export function describeRun(ended: FuzzRun): readonly string[] {
  const { run, schedule, verdict, tookMs, journal, folder } = ended
  const answers = commandErrors(ended)
  const commands = schedule.commands.toSorted((left, right) => left.atMs - right.atMs)
  const events = [
    schedule.scenario,
    ...schedule.faults.map(faultText),
    ...commands.map((order, index) => formatCommand(order, answers[index] ?? null)),
    ...(schedule.requiresService ? ['service required during the faults'] : []),
  ]
  const epochs = journal?.epochs.map((each) => `${each.epoch}${each.region ?? '?'}`).join(' ') ?? ''
  const requests = journal === null ? '' : `, ${requestsText(journal)}`
  return [
    `run ${run}: ${verdict} in ${seconds(tookMs)}${epochs === '' ? '' : `, epochs ${epochs}`}${requests}: ${events.join('; ')}`,
    ...describeChecks(ended.checks, 'pass').map((each) => `  checked    ${each}`),
    ...ended.violations.map((each) => `  violation  ${each}`),
    ...ended.unknown.map((each) => `  unknown    ${each}`),
    ...(folder === null ? [] : [`  files      ${folder}`]),
  ]
}

export function formatFuzzSummary(
  runs: readonly FuzzRun[],
  requested: number,
  wallMs: number,
  maxRunMs: number,
): readonly string[] {
  const failed = runs.filter((each) => each.verdict === 'fail')
  const unknown = runs.filter((each) => each.verdict === 'unknown')
  const longest = Math.max(0, ...runs.map((each) => each.tookMs))
  const minutes = `${Math.floor(wallMs / 60_000)} min ${Math.round((wallMs % 60_000) / 1000)} s`
  return [
    `${runs.length} of ${requested} runs in ${minutes}, the longest ${seconds(longest)} (at most ${seconds(maxRunMs)}): ${failed.length} with violations, ${unknown.length} unknown`,
    ...failed.map((each) => `violation: run ${each.run}, ${each.folder}`),
    ...unknown.map((each) => `unknown: run ${each.run}, ${each.folder ?? 'it did not begin'}`),
  ]
}
