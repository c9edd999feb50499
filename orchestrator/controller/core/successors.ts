// Ranks the candidates for the new primary. The order only breaks ties between nodes with the most WAL.
import type { Region } from '#schema/topology/sites.ts'
import { isAppDead } from './app-health.ts'
import { regionsByPriority } from './candidate.ts'
import type { MoveGoal, State } from './state.ts'

/**
 * All replicas by preference. The local region comes first, because promoting it avoids the WAN. In a failover, regions
 * with a dead app come last.
 */
export function successors(state: State, goal: MoveGoal): readonly Region[] {
  const { regions, region: own } = state.settings
  const ranked = [...new Set([own, ...regionsByPriority(state.settings)])].filter((region) => regions.includes(region))
  const penalty = (region: Region): number => Number(goal.kind === 'failover' && isAppDead(state, region))
  return ranked.toSorted((left, right) => penalty(left) - penalty(right))
}
