// Chooses a drill's objectives and steady-state hypothesis among all the places that can state them.
// The precedence is described in docs/reference/runbooks.md#objectives.
import { isDeepStrictEqual } from 'node:util'
import { formatPath, type Path } from '#schema/runbook/runbook-steps.ts'
import type { ObjectiveSource } from '#schema/runbook/objective-source.ts'
import type { StatedLimits } from '#schema/runbook/runbook.ts'
import { formatExactMs } from '#schema/values.ts'
import type { Problem } from '#schema/problem.ts'

/** The sources of a limit, from lowest to highest precedence. At equal precedence, the stricter limit applies. */
const precedence = ['default', 'built-in', 'file', 'option'] as const

export interface Origin {
  readonly kind: (typeof precedence)[number]
  /** A file or an option, as the output shows it. */
  readonly source: string
}

type Limit = number | boolean | { readonly atLeast: number }

export interface Statement extends Origin {
  /** The limit's path in the complete runbook, such as `objectives.anomalies.stale-reads`. */
  readonly path: Path
  readonly limit: Limit
}

export const limitBlocks = ['objectives', 'steady-state-hypothesis'] as const
const minimums: ReadonlySet<unknown> = new Set(['lost-writes', 'success-rate'])
const durations: ReadonlySet<unknown> = new Set([
  'rto',
  'rto-first-write',
  'app-recovery',
  'service-recovery',
  'region-return',
  'rpo',
  'longest-gap',
  'convergence',
  'delivery-delay',
  'drain-time',
  'p99',
])

export const byDefault = (): Origin => ({ kind: 'default', source: 'the defaults' })
export const isByUser = ({ kind }: Origin): boolean => kind === 'file' || kind === 'option'
export const isObjective = ({ path }: Statement): boolean => path[0] === 'objectives'

/** Each limit with its path. The blocks may be unvalidated. */
export function flattenLimits(blocks: object): readonly (readonly [Path, unknown])[] {
  const entriesOf = (path: Path, block: unknown): readonly (readonly [Path, unknown])[] =>
    Object.entries(typeof block === 'object' ? { ...block } : {}).flatMap(([key, value]) => {
      if (key === 'from-topology' || value === undefined) return []
      return key === 'anomalies' ? entriesOf([...path, key], value) : [[[...path, key], value] as const]
    })
  return limitBlocks.flatMap((name) => entriesOf([name], Reflect.get(blocks, name)))
}

export function statementsIn(blocks: StatedLimits, originOf: (path: Path) => Origin): readonly Statement[] {
  return flattenLimits(blocks).map(([path, limit]) => ({ ...originOf(path), path, limit: limit as Limit }))
}

/** The inverse of `statementsIn`. */
export function blocksOf(statements: readonly Statement[]): StatedLimits {
  const blocks: Record<string, unknown> = {}
  for (const { path, limit } of statements) {
    let parent = blocks
    for (const key of path.slice(0, -1)) parent = (parent[key] ??= {}) as Record<string, unknown>
    parent[path.at(-1)!] = limit
  }
  return blocks
}

function formatLimit(path: Path, limit: Limit): string {
  const name = path.at(-1)
  if (typeof limit === 'object') return `>= ${limit.atLeast}`
  if (name === 'success-rate') return `>= ${Number((100 * Number(limit)).toFixed(6))}%`
  if (minimums.has(name)) return `>= ${String(limit)}`
  return durations.has(name) ? formatExactMs(Number(limit)) : String(limit)
}

export function sourceOf({ path, limit, source }: Statement, status: ObjectiveSource['status']): ObjectiveSource {
  return { name: String(path.at(-1)), limit: formatLimit(path, limit), source, status }
}

/** Ranks a limit. A lower number is stricter. */
export function looseness({ path, limit }: Statement): number {
  if (typeof limit === 'object') return -limit.atLeast
  return minimums.has(path.at(-1)) ? -Number(limit) : Number(limit)
}

/**
 * Whether one limit can be stricter than the other. Neither is if one is a minimum and the other a maximum, or one is
 * true and the other false.
 */
function areComparable({ limit: left }: Statement, { limit: right }: Statement): boolean {
  return typeof left === 'boolean' ? left === right : typeof left === typeof right
}

export interface Choice {
  readonly applied: Statement
  /** The statements that asked for a different limit. */
  readonly overridden: readonly Statement[]
}

/** Returns one choice for each limit. */
export function chooseLimits(statements: readonly Statement[]): readonly Choice[] {
  const rank = ({ kind }: Statement): number => precedence.indexOf(kind)
  return [...Map.groupBy(statements, ({ path }) => formatPath(path)).values()].map((rivals) => {
    const applied = rivals.toSorted((left, right) => rank(right) - rank(left) || looseness(left) - looseness(right))[0]!
    return { applied, overridden: rivals.filter(({ limit }) => !isDeepStrictEqual(limit, applied.limit)) }
  })
}

/** Finds the pairs of limits that no drill can meet together. */
export function contradictionsIn(choices: readonly Choice[]): readonly Problem[] {
  const pairs = choices.flatMap(({ applied, overridden }) =>
    overridden
      .filter((other) => other.kind === applied.kind && !areComparable(applied, other))
      .map((other) => [applied, other] as const),
  )
  const appliedAs = (name: string) => choices.find(({ applied }) => applied.path[1] === name)?.applied
  const [lostWrites, rpo] = [appliedAs('lost-writes'), appliedAs('rpo')]
  if (lostWrites !== undefined && lostWrites.limit !== 0 && rpo?.limit === 0) pairs.push([lostWrites, rpo])
  const describe = ({ path, limit, source }: Statement): string =>
    `${String(path.at(-1))}: ${formatLimit(path, limit)} in ${source}`
  return pairs.map(([one, other]) => ({
    path: one.path,
    message: `${describe(one)} contradicts ${describe(other)}. Remove one of them.`,
  }))
}
