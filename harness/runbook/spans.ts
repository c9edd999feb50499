// Computes lower and upper bounds on the duration of runbook steps without running them.
import type { Runbook, SingleStep } from '#protocol/runbook.ts'
import { branchesOf, type LeafStep } from './method.ts'

/** The drill's timeouts for healing, operator commands, the initial steady state, injection and final checks. */
const maxHealMs = 60_000
const maxCommandMs = 60_000
const maxSteadyMs = 30_000
const maxInjectMs = 15_000
const maxFinalChecksMs = 90_000 + 30_000

/** The steady state is evaluated over `lengthMs`, excluding the last `inFlightMs`, whose operations may be unfinished. */
export const steadyWindow = { lengthMs: 3000, inFlightMs: 1000 } as const
/** The minimum time from a fault or action until the steady state can be confirmed. */
export const minTimeToSteadyMs = steadyWindow.lengthMs + steadyWindow.inFlightMs

/** Duration bounds, excluding time spent waiting for approval. */
export interface Span {
  readonly minMs: number
  readonly maxMs: number
  /** The total of all hold durations and wait-for timeouts. */
  readonly watchedMs: number
  /** The first approval step, if any. It makes the real duration unbounded. */
  readonly approval: LeafStep | null
}

/** A step with its position in the execution order. */
export interface PlacedStep {
  readonly leaf: LeafStep
  /** Index of the enclosing top-level step, counting the method first and then the rollback. */
  readonly row: number
  readonly branch: number
  readonly index: number
}

/** The branches of a top-level step. A step other than `parallel` has a single branch with one entry. */
export type StepRow = readonly (readonly PlacedStep[])[]

/** One row per top-level step of the method, followed by those of the rollback. */
export function rowsOf(runbook: Runbook): readonly StepRow[] {
  const place = (branches: readonly (readonly LeafStep[])[], row: number): StepRow =>
    branches.map((leaves, branch) => leaves.map((leaf, index) => ({ leaf, row, branch, index })))
  const { method, rollback } = runbook
  const single = (kind: string, step: SingleStep, index: number): LeafStep => ({
    path: [kind, index],
    at: `${kind}[${index}]`,
    step,
    before: null,
  })
  return [
    ...method.map((step, index) => {
      const branches = branchesOf(step, ['method', index])
      return place(branches.length > 0 ? branches : [[single('method', step, index)]], index)
    }),
    ...rollback.map((step, index) => place([[single('rollback', step, index)]], method.length + index)),
  ]
}

function longestActMs({ fault, heal, action, exec, http }: SingleStep): number {
  if (fault !== undefined) return maxInjectMs
  if (heal !== undefined) return maxHealMs
  return action?.wait === true ? maxCommandMs : ((exec ?? http)?.within ?? 0)
}

export function spanOf(leaf: LeafStep): Span {
  const { step } = leaf
  if (step.skipped !== undefined) return sumOf([])
  if (step.hold !== undefined) return { minMs: step.hold, maxMs: step.hold, watchedMs: step.hold, approval: null }
  if (step.approve !== undefined) return { minMs: 0, maxMs: 0, watchedMs: 0, approval: leaf }
  const { within } = step['wait-for'] ?? {}
  if (within !== undefined) return { minMs: 0, maxMs: within, watchedMs: within, approval: null }
  return { minMs: 0, maxMs: longestActMs(step), watchedMs: 0, approval: null }
}

/** Combines sequential spans. */
function sumOf(spans: readonly Span[]): Span {
  return {
    minMs: spans.reduce((sum, each) => sum + each.minMs, 0),
    maxMs: spans.reduce((sum, each) => sum + each.maxMs, 0),
    watchedMs: spans.reduce((sum, each) => sum + each.watchedMs, 0),
    approval: spans.find((each) => each.approval !== null)?.approval ?? null,
  }
}

/** Combines parallel spans. */
function longestOf(spans: readonly Span[]): Span {
  return {
    minMs: Math.max(0, ...spans.map((each) => each.minMs)),
    maxMs: Math.max(0, ...spans.map((each) => each.maxMs)),
    watchedMs: Math.max(0, ...spans.map((each) => each.watchedMs)),
    approval: spans.find((each) => each.approval !== null)?.approval ?? null,
  }
}

function spanOfAll(placed: readonly PlacedStep[]): Span {
  return sumOf(placed.map(({ leaf }) => spanOf(leaf)))
}

function spanOfRow(row: StepRow): Span {
  return longestOf(row.map(spanOfAll))
}

/** The duration of the method and the rollback, which is how long the load runs. */
export function spanOfSteps(runbook: Runbook): Span {
  return sumOf(rowsOf(runbook).map(spanOfRow))
}

/** How long the whole drill takes, from the first operation to the verdict. */
export function durationOf(runbook: Runbook): Span {
  const afterwards = { minMs: 0, maxMs: maxSteadyMs + maxFinalChecksMs, watchedMs: 0, approval: null }
  return sumOf([spanOfSteps(runbook), afterwards])
}

/** Whether one step always precedes another. Steps in parallel branches are unordered. */
export function isBefore(one: PlacedStep, other: PlacedStep): boolean {
  return one.row === other.row ? one.branch === other.branch && one.index < other.index : one.row < other.row
}

/** The time from the end of a step until all branches of its row have finished. */
function restOfRow(row: StepRow, after: PlacedStep): Span {
  const own = row[after.branch] ?? []
  const ownRest = spanOfAll(own.slice(after.index + 1))
  const until = spanOfAll(own.slice(0, after.index + 1))
  const others = row
    .filter((_, branch) => branch !== after.branch)
    .map(spanOfAll)
    .map((all) => ({ ...all, minMs: until.approval === null ? all.minMs - until.maxMs : 0 }))
  return longestOf([ownRest, ...others])
}

/** The time from the end of one step to the start of a later one. */
export function spanBetween(rows: readonly StepRow[], one: PlacedStep, other: PlacedStep): Span {
  const branch = rows[other.row]?.[other.branch] ?? []
  if (one.row === other.row) return spanOfAll(branch.slice(one.index + 1, other.index))
  const rowsBetween = rows.slice(one.row + 1, other.row).map(spanOfRow)
  return sumOf([restOfRow(rows[one.row] ?? [], one), ...rowsBetween, spanOfAll(branch.slice(0, other.index))])
}

/** The time from the end of a step to the end of the load. */
export function spanAfter(rows: readonly StepRow[], one: PlacedStep): Span {
  return sumOf([restOfRow(rows[one.row] ?? [], one), ...rows.slice(one.row + 1).map(spanOfRow)])
}
