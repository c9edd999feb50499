// Bounds the time at which each steered client recovered from a fault, or left a drained region.
import type { Area } from '#schema/topology/sites.ts'
import { type Population, populationNames, type SteeringSettings } from '#schema/steering/settings.ts'
import type { Span } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import type { ClientOperation } from '../history/operations.ts'

export interface Observation extends Span {
  /** The regions that clients have to leave. */
  readonly failing: ReadonlySet<string | undefined>
  /** Whether the request shows that its client had not recovered. */
  readonly isBad: (operation: ClientOperation) => boolean
  readonly isInside: (operation: ClientOperation) => boolean
}

/**
 * The bounds of a client's recovery time, in ms from t0. Both are Infinity if the client did not recover. Only `highMs`
 * is Infinity if it is unknown whether the client recovered.
 */
export type Bounds = Readonly<Record<'lowMs' | 'highMs', number>>

export interface Client {
  readonly population: Population | undefined
  readonly weight: number
  /** Null if the client was not affected. */
  readonly bounds: Bounds | null
}

const never: Bounds = { lowMs: Infinity, highMs: Infinity }

/** @param peers the requests of the client's population in its area, including its `own`; both in scheduled order */
function boundsOf(
  own: readonly ClientOperation[],
  peers: readonly ClientOperation[],
  observation: Observation,
): Bounds | null {
  const { fromMs, toMs, failing, isBad, isInside } = observation
  const inside = own.filter(isInside)
  const index = inside.findLastIndex(isBad)
  const [last, next] = [inside[index], inside[index + 1]]
  const bounds = { lowMs: Math.max(0, (last?.intendedMs ?? 0) - fromMs), highMs: (next?.doneMs ?? Infinity) - fromMs }
  if (last === undefined) {
    if (next === undefined) return peers.some(isInside) && !peers.filter(isInside).some(isBad) ? null : bounds
    // Omitting the clients that moved before their first request would bias the curve towards the slow ones.
    const isEarlier = ({ doneMs }: ClientOperation): boolean => doneMs < fromMs
    const region = (own.findLast(isEarlier) ?? peers.findLast(isEarlier))?.region
    const moved = inside.find((operation) => operation.region !== region)
    return failing.has(region) && moved ? { lowMs: 0, highMs: moved.doneMs - fromMs } : null
  }
  if (next === undefined) {
    const later = own.find(({ intendedMs }) => intendedMs > last.intendedMs)
    const canCompare = later?.group !== undefined && last.region !== undefined
    const hasStayed = canCompare ? later.region === last.region : last.intendedMs >= toMs - policy.windowMs
    return hasStayed || last.population === 'resolve-once' ? never : bounds
  }
  // While failures are intermittent, a success is no recovery.
  const recent = peers.filter(
    (operation) =>
      operation.intendedMs >= toMs - policy.windowMs &&
      isInside(operation) &&
      (operation.group === undefined || operation.region === next.region),
  )
  const relapses = recent.slice(1).filter((operation, before) => isBad(operation) && !isBad(recent[before]!))
  return relapses.length > 1 ? never : bounds
}

/** Lists every configured client of the areas, including those that sent no request. */
export function observeClients(
  areas: readonly Area[],
  operations: readonly ClientOperation[],
  settings: SteeringSettings,
  observation: Observation,
): readonly Client[] {
  return areas.flatMap((area): readonly Client[] => {
    const all = operations.filter((operation) => operation.area === area)
    if (settings.mode !== 'dns') return [{ population: undefined, weight: 1, bounds: boundsOf(all, all, observation) }]
    return populationNames.flatMap((population) => {
      const weight = settings.populations[population] ?? 0
      const peers = all.filter((operation) => operation.population === population)
      const groups = Map.groupBy(peers, ({ group }) => group)
      const client = (group: number) => ({
        population,
        weight,
        bounds: boundsOf(groups.get(group) ?? [], peers, observation),
      })
      return Array.from({ length: weight === 0 ? 0 : settings.groups }, (_, group) => client(group))
    })
  })
}
