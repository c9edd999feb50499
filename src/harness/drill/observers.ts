// The sources of evidence that a drill reads. See "Adding a rule" in HACKING.md.
import type { Observer } from '#harness/observer.ts'
import { stackOf } from '#harness/registry.ts'
import type { Topology } from '#schema/topology.ts'
import { serviceObserver } from './monitors/service-monitor.ts'

const coreObservers: readonly Observer[] = [serviceObserver]

/** @param shared an observer that outlives the drill */
export function listObservers(topology: Topology, shared?: Observer): readonly Observer[] {
  return [coreObservers, stackOf(topology).observers ?? [], shared ?? []].flat()
}
