// Which faults can move the primary role, and so explain an epoch: those that take the primary's region, or a majority of regions.
import { servicesNamed } from '#protocol/fault-target.ts'
import type { FaultRecord } from '#protocol/journal.ts'
import { isRegion, type Layout, majorityOf, regionsWith } from '#protocol/layout.ts'
import { regionsHit } from '#chaos/hits.ts'
import { handlerOf } from '#chaos/library.ts'
import { unlessUnread } from '#chaos/proof/targets.ts'

/**
 * What a controller knows of a region is old: a probe that was under way, its heartbeat, the link, and up to two turns of 0.4 s that a
 * later candidate waits before it acts (orchestrator/controller/core/settings.ts).
 */
const knownLateMs = 1500

/** A region may still be seen to be unfit for a while after its controller or etcd member has restarted. */
const restartAftermathMs = 10_000

export interface Explaining {
  readonly fault: FaultRecord
  readonly fromMs: number
  readonly toMs: number
}

/** How much longer than itself a fault explains epochs. */
export function aftermathMs({ kind, target, backNs }: FaultRecord): number {
  // What Docker did by itself, or a later version knows, is no kind here.
  const hasRestarted = unlessUnread(() => handlerOf(kind).takesRegion === 'dead', false)
  const isOfVoters = servicesNamed(target).some(({ service }) => service === 'controller' || service === 'etcd')
  return backNs !== null || hasRestarted || isOfVoters ? restartAftermathMs : knownLateMs
}

/** Whether the faults in force at a time can have moved the role away from its region. */
export function canMoveRole(
  layout: Layout,
  faults: readonly Explaining[],
  atMs: number,
  primary: string | null,
): boolean {
  const hit = new Set(
    faults
      .filter(({ fromMs, toMs }) => atMs >= fromMs && atMs <= toMs)
      .flatMap(({ fault }) =>
        // Targets of versions to come are not understood: what they hit can't explain anything.
        unlessUnread(() => regionsHit(layout, fault), []),
      ),
  )
  if (primary === null || !isRegion(layout, primary)) return hit.size > 0
  const regions = regionsWith(layout, 'postgres')
  const replicasHit = regions.filter((region) => hit.has(region)).length
  return hit.has(primary) || hit.size >= majorityOf(layout) || replicasHit >= majorityOf({ regions })
}
