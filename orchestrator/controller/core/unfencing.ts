// Reconnects regions that the fence device has isolated (commit: async only).
import type { Claim } from './evidence.ts'
import { agentSilenceMs } from './health.ts'
import { lastLowerPermitMs, timings } from './settings.ts'
import type { Transition } from './state.ts'

/**
 * Unfences all unreachable regions once every permit of a lower epoch must have expired. It does not track which regions
 * were fenced, because an earlier attempt or a controller that has since restarted may have fenced them.
 * @returns whether unfencing was due
 */
export function liftFences(
  transition: Transition,
  claim: Claim,
  { sinceMs, unfenceMs }: { readonly sinceMs: number; readonly unfenceMs: number },
): boolean {
  const { state, now, effects } = transition
  const { commit, region: own, regions } = state.settings
  if (commit !== 'async' || now - sinceMs < lastLowerPermitMs || now - unfenceMs < timings.permitValidMs) return false
  for (const region of regions)
    if (region !== own && agentSilenceMs(state, region, now) > timings.reachableMs)
      effects.push({ kind: 'unfence', claim, region })
  return true
}
