// The operator commands that move traffic, and their effect on the overrides.
import { z } from 'zod'
import { anyOf, rolePatterns } from '../faults/fault-target.ts'
import { type Region, regionNameRule, siteNamePattern } from '../topology/sites.ts'
import type { TrafficOverrides } from './agent.ts'
import { percent } from './settings.ts'

export const trafficKinds = ['shift-traffic', 'drain', 'undrain'] as const

export const trafficRegion = z
  .string()
  .regex(
    anyOf(siteNamePattern, rolePatterns.region),
    `expected a role such as "region of primary", or ${regionNameRule}`,
  )

export const shiftSpec = z.strictObject({
  from: trafficRegion.describe('The region to move traffic from, such as `a` or `region of primary`.'),
  percent: percent.describe("The percentage of the region's normal traffic. It replaces an earlier shift; 0 ends it."),
  to: trafficRegion.optional().describe('The region that receives the traffic. By default, the next nearest one.'),
})

/** In a runbook, a `Name` can be a role. Only `shift-traffic` has `percent` and `to`. */
export interface TrafficCommand<Name extends string = Region> {
  readonly kind: (typeof trafficKinds)[number]
  readonly from: Name
  readonly percent?: number
  readonly to?: Name | undefined
}

export type Overrides = Omit<TrafficOverrides, 'version'>
export const noOverrides: Overrides = { shifts: {}, drained: [] }

export function applyCommand(
  { shifts, drained }: Overrides,
  { kind, from, percent = 0, to }: TrafficCommand,
): Overrides {
  if (kind === 'drain') return { shifts, drained: [...new Set([...drained, from])] }
  if (kind === 'undrain') return { shifts, drained: drained.filter((region) => region !== from) }
  const { [from]: _replaced, ...others } = shifts
  return { shifts: percent === 0 ? others : { ...others, [from]: { percent, to } }, drained }
}

/** Returns a text such as `a is drained; 50% of b is shifted to c`. Empty if there are no overrides. */
export function describeOverrides({ shifts, drained }: Overrides): string {
  const shifted = Object.entries(shifts).map(
    ([from, { percent, to }]) => `${percent}% of ${from} is shifted ${to === undefined ? 'away' : `to ${to}`}`,
  )
  return [...drained.map((region) => `${region} is drained`), ...shifted].join('; ')
}
