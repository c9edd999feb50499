// Which regions a fault, or what somebody did to a world beside all faults, makes unfit to be primary.
import { servicesNamed } from '#protocol/fault-target.ts'
import type { Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { handlerOf } from './library.ts'
import { regionsOfServices } from './proof/targets.ts'

/** @throws RangeError for a kind or a target that is not understood */
export function regionsHit(
  // A target may name containers of which the data set that is looked at uses none.
  { stores: _stores, ...layout }: Layout,
  { kind, target }: { readonly kind: string; readonly target: string },
): readonly Region[] {
  if (!kind.startsWith('docker-')) return handlerOf(kind).hits?.(layout, target) ?? []
  // Nothing reaches anything without the WAN.
  return servicesNamed(target).some(({ service }) => service === 'wan')
    ? layout.regions
    : regionsOfServices(layout, target)
}
