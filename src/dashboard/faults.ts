// The faults of the dashboard's state, from the WAN's ledger.
import { endpointSetsOf, servicesOf } from '#chaos/proof/targets.ts'
import { plainFaultName } from '#report/content/lead.ts'
import { linkEndpointsOf, parseFaultTarget, parseOrDefault, siteOfEndpoint } from '#schema/faults/fault-target.ts'
import { targetName } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import type { FaultState, LinkState } from './model/state.ts'
import { toWallMs, type WorldObservations } from './observed.ts'

/** The active faults, and the healed faults of the drill that the plots show. */
export function faultsOf(observed: WorldObservations, links: readonly LinkState[]): readonly FaultState[] {
  const { ledger, topology, clients } = observed
  const describe = (entry: LedgerEntry, state: FaultState['state'], goneNs?: string): FaultState => {
    const endedNs = entry.healingNs ?? goneNs
    const fault = {
      id: entry.id.replace(`${entry.drill}.`, ''),
      title: plainFaultName(entry),
      touches: state === 'healed' ? [] : parseOrDefault(() => subjectsIn(topology, entry.target, links), []),
      state,
      sinceMs: toWallMs(observed, entry.injectedNs),
      endedMs: endedNs === undefined ? null : toWallMs(observed, endedNs),
    }
    return entry.kind === 'database-failover' ? endWithStep(observed, fault) : fault
  }
  const healed = ledger.past.filter(({ entry }) => entry.drill === clients.drill)
  return [
    ...healed.map(({ entry, goneNs }) => describe(entry, 'healed', goneNs)),
    ...ledger.entries.map((entry) => describe(entry, entry.healing === true ? 'healing' : 'active')),
  ].sort((left, right) => left.sinceMs - right.sinceMs)
}

/**
 * Shows a database failover as healed once its step has ended, because the database is then back. The ledger keeps the
 * fault for longer, because it still affects the old connections.
 */
function endWithStep({ drill }: WorldObservations, fault: FaultState): FaultState {
  const step = drill?.steps.findLast(
    ({ kind, startedMs }) => kind === 'fault' && (startedMs ?? Infinity) <= fault.sinceMs,
  )
  if (step?.state !== 'done' || step.endedMs! < fault.sinceMs) return fault
  return { ...fault, state: 'healed', touches: [], endedMs: step.endedMs }
}

function subjectsIn(topology: Topology, target: string, links: readonly LinkState[]): readonly string[] {
  const parsed = parseFaultTarget(target)
  if (parsed.form === 'services') return servicesOf(topology, target).map(targetName)
  if (parsed.form === 'region' || parsed.form === 'other') return [target]
  const named = linkEndpointsOf(parsed)
  const directions = endpointSetsOf(topology, target, 'cut')
  // A service that the target does not name is matched by its site instead.
  const endpointOf = (name: string): string => (named.includes(name) ? name : siteOfEndpoint(name))
  const isAffected = (id: string): boolean => {
    const [one = '', other = ''] = linkEndpointsOf(parseFaultTarget(id)).map(endpointOf)
    const joins = (sender: string, receiver: string): boolean =>
      directions.some(({ from, to }) => from.includes(sender) && to.includes(receiver))
    return one !== other && (joins(one, other) || joins(other, one))
  }
  return links.map(({ id }) => id).filter(isAffected)
}
