// Pure rules that add slow start, spill-over and the panic threshold to the steering policy.
import type { Region } from '#schema/topology/sites.ts'
import type { TrafficSplit } from '#schema/steering/agent.ts'
import { type SplitInput, splitTraffic } from '#schema/steering/policy.ts'

export interface Route {
  readonly split: TrafficSplit
  /** Regions that may receive spill-over. */
  readonly spare: readonly Region[]
  /** If null, writes follow `split`. */
  readonly writeRegion: Region | null
  readonly isPanicking: boolean
}

export interface RouteInput extends SplitInput, Pick<Route, 'writeRegion'> {
  /** Regions in slow start, with their progress from 0 to 1. */
  readonly warming: readonly (readonly [Region, number])[]
  readonly panicPercent: number
}

/**
 * Computes the traffic split during a slow start, by blending the splits with and without the returning region.
 * HAProxy's own `slowstart` only scales a weight, which has no effect if no other server has a weight.
 */
function ramp({ warming: [first, ...warming], ...input }: RouteInput): TrafficSplit {
  if (first === undefined) return splitTraffic(input)
  const [region, progress] = first
  const warm = ramp({ ...input, warming })
  const isAlone = spareOf(input).every((other) => other === region)
  const cold = isAlone
    ? warm
    : ramp({ ...input, warming, preferred: input.preferred.filter((other) => other !== region) })
  const blend = (candidate: Region): number =>
    (cold[candidate] ?? 0) + progress * ((warm[candidate] ?? 0) - (cold[candidate] ?? 0))
  return Object.fromEntries(
    input.preferred.filter((candidate) => blend(candidate) > 0).map((candidate) => [candidate, blend(candidate)]),
  )
}

/** The healthy regions that the operator has not evacuated. */
export function spareOf({ preferred, levelOf, traffic: { drained, shifts } }: SplitInput): readonly Region[] {
  return preferred.filter(
    (candidate) =>
      levelOf(candidate) === 'healthy' && !drained.includes(candidate) && shifts[candidate]?.percent !== 100,
  )
}

/**
 * Chooses the route. As in Envoy's panic mode, health is ignored if too few regions are up. If a readiness feed reports
 * no usable region at all, the previous split is kept.
 */
export function chooseRoute(input: RouteInput, previous?: Route): Route {
  const { preferred, levelOf, writeRegion, panicPercent } = input
  const alive = preferred.filter((region) => levelOf(region) !== 'down').length
  const isPanicking = alive * 100 < panicPercent * preferred.length
  if (isPanicking && alive === 0 && writeRegion !== null && previous) return { ...previous, writeRegion, isPanicking }
  const assumed: RouteInput = isPanicking ? { ...input, levelOf: () => 'healthy', warming: [] } : input
  return { split: ramp(assumed), spare: spareOf(assumed), writeRegion, isPanicking }
}
