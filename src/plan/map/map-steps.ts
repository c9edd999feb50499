// The steps of each case of a resilience map, in the syntax of a runbook file.
import type { FaultSettings } from '#schema/faults/faults.ts'
import { type Discovery, type MapCase, slowRoundTripMs } from '#schema/journal/map.ts'
import { type Service, targetName } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { listServices } from '#world/registry.ts'

function replicasOf(topology: Topology, { services }: Discovery, name: string | null): readonly Service[] {
  const { replicas = [] } = services.find((service) => service.name === name) ?? {}
  return listServices(topology).filter(({ service, isDormant }) => replicas.includes(service) && !isDormant)
}

/** Returns the reason why no fault can produce this case, or null. */
export function whyImpossible(topology: Topology, discovery: Discovery, { caller, callee }: MapCase): string | null {
  for (const name of [caller ?? callee, callee]) {
    const replicas = replicasOf(topology, discovery, name)
    if (replicas.length === 0 || replicas.some(({ site }) => site === null)) return `${name} does not run in a region`
  }
  if (caller === callee) return `the replicas of ${callee} call each other`
  const calleePods = replicasOf(topology, discovery, callee).map(({ pod }) => pod)
  const isShared = replicasOf(topology, discovery, caller).some(({ pod }) => calleePods.includes(pod))
  return isShared ? `${caller} and ${callee} share a network namespace` : null
}

/** A link fault does not know who opened a connection. If the callee also calls back, a port spares those calls. */
function portOption({ edges }: Discovery, { caller, callee }: MapCase): { readonly port?: number } {
  const callsBack = edges.some((edge) => edge.caller === callee && edge.callee === caller)
  const [only, ...others] = edges.filter((edge) => edge.caller === caller && edge.callee === callee)
  return callsBack && only !== undefined && others.length === 0 ? { port: only.port } : {}
}

function faultOfCase(topology: Topology, discovery: Discovery, mapCase: MapCase): FaultSettings {
  // With its site, a service cannot be mistaken for a region or a role of the same name.
  const namesOf = (name: string | null): string => replicasOf(topology, discovery, name).map(targetName).join(',')
  const callers = namesOf(mapCase.caller)
  const callees = namesOf(mapCase.callee)
  const port = portOption(discovery, mapCase)
  const refused = { kind: 'connection-refused', target: `${callers} -> ${callees}` }
  return {
    refused,
    silent: { kind: 'partition', target: `${callers}|${callees}`, buffer: true, ...port },
    slow: { kind: 'link-degrade', target: `${callers} <-> ${callees}`, delay: `${slowRoundTripMs / 2}ms`, ...port },
    startup: { ...refused, 'restart-caller': true },
    'rolling-restart': { kind: 'rolling-restart', target: callees },
  }[mapCase.fault]
}

/** @param hold the step that waits for the fault's effects. A rolling restart needs none */
export function stepsOfMapCase(topology: Topology, discovery: Discovery, mapCase: MapCase, hold: object): object[] {
  const id = mapCase.fault
  const fault = { id, ...faultOfCase(topology, discovery, mapCase), 'wait-out': true }
  return id === 'rolling-restart' ? [{ fault }, { heal: id }] : [{ fault }, hold, { heal: id }]
}
