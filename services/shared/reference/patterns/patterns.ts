// All patterns, the cheapest first.
import type { RegionHost } from '../host-numbers.ts'
import { activeActive } from './active-active.ts'
import { activePassive } from './active-passive.ts'
import { coldStandby } from './cold-standby.ts'
import type { Pattern } from './pattern.ts'
import { pilotLight } from './pilot-light.ts'
import { warmStandby } from './warm-standby.ts'

const built = {
  'cold-standby': coldStandby,
  'pilot-light': pilotLight,
  'warm-standby': warmStandby,
  'active-passive': activePassive,
  'active-active': activeActive,
} as const

export type PatternName = keyof typeof built
export const patterns: Readonly<Record<PatternName, Pattern>> = built
export const patternNames = Object.keys(built) as [PatternName, ...PatternName[]]
export const defaultPattern: PatternName = 'active-passive'

/** The containers of a region that differ between its two sizes. */
export function provisionedHosts(name: PatternName): readonly RegionHost[] {
  const { stopped = [], cpus = {} } = patterns[name].standby ?? {}
  return [...stopped, ...(Object.keys(cpus) as RegionHost[])]
}

/** Whether the pattern's standby regions store only backups. */
export function isCold(name: PatternName): boolean {
  return patterns[name].standby?.emptied?.includes('postgres') === true
}

/** For example `DR level 2 of 4: standbys run …`. */
export function describeRecoveryLevel({
  pattern,
  regions,
}: {
  pattern: PatternName
  regions: readonly unknown[]
}): string {
  const { level, summary } = patterns[pattern]
  return regions.length === 1 ? 'no DR level: there is one region' : `DR level ${level} of 4: ${summary}`
}
