// Finds the regions that a fault or an external Docker action makes unfit to be primary.
import { servicesInTarget } from '#protocol/fault-target.ts'
import type { Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { handlerOf } from './library.ts'
import { regionsOfServices } from './proof/targets.ts'

/** @throws RangeError if the kind or target is invalid */
export function regionsAffectedBy(
  // Ignore `stores`, because a target may name containers that this data set does not use.
  { stores: _stores, ...layout }: Layout,
  { kind, target }: { readonly kind: string; readonly target: string },
): readonly Region[] {
  if (!kind.startsWith('docker-')) return handlerOf(kind).affectedRegions?.(layout, target) ?? []
  // Losing the WAN disconnects every region.
  return servicesInTarget(target).some(({ service }) => service === 'wan')
    ? layout.regions
    : regionsOfServices(layout, target)
}
