// The sources of evidence that a drill reads. See "Adding an observer" in contributing/extending.md.
import type { Observer } from '#extensions/observer.ts'
import { registeredFeatures, stackOf } from '#extensions/registry.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { dataSizeObserver } from '#observe/data-size.ts'
import { serviceObserver } from '#observe/services/service-monitor.ts'
import { displayObserver } from './display-observer.ts'
import type { DrillScope } from '../drill-scope.ts'
import { loginObserver } from './login-observer.ts'
import { outageObserver } from './outage-monitor.ts'

const coreObservers: readonly Observer<DrillScope>[] = [
  serviceObserver,
  dataSizeObserver,
  loginObserver,
  outageObserver,
]

/** @param shared an observer that outlives the drill */
export function listObservers(topology: Topology, shared?: Observer): readonly Observer<DrillScope>[] {
  const ofFeatures = registeredFeatures().flatMap(({ observers = [] }) => observers)
  // The display opens last, when the other observers have prepared for the method.
  return [coreObservers, ofFeatures, stackOf(topology).observers ?? [], shared ?? [], displayObserver].flat()
}
