// The reference stack's additions to the generic faults: its provisioner, its fence device and its status endpoints.
import type { FaultHooks } from '#chaos/fault-hooks.ts'
import { regionOf, servicesOf } from '#chaos/proof/targets.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { provisionerState } from '#services/shared/reference/provisioner.ts'
import { recoverIntents } from '../control/recover-intents.ts'
import { readStandbyRegions } from '../control/sizes.ts'
import { checkPostgresRecovered } from './postgres-status.ts'
import { serveProvisioner } from './provision.ts'
import { provisionerClaims, standbyConflict } from './standby-claims.ts'
import { repairFenceDevice } from '../control/device-calls.ts'

export const referenceFaultHooks: FaultHooks<ReferenceTopology> = {
  vitalServices: ['postgres', 'app', 'gate', 'controller', 'etcd'],
  controlApiServices: ['gate', 'postgres', 'controller', 'bridge', 'objects'],
  async refusal(world, spec) {
    const { topology } = world
    const skewed = spec.kind === 'clock-skew' ? servicesOf(topology, spec.target) : []
    if (topology.app !== null && skewed.some(({ service }) => service === 'app'))
      return `the clock of image ${topology.app} cannot be changed. Target gate, controller or postgres instead`
    return standbyConflict(topology, await readStandbyRegions(world), spec)
  },
  claims: async (world) => provisionerClaims(world.topology, await readStandbyRegions(world)),
  hasRecovered: async (world, { service, site }) =>
    service === 'postgres'
      ? (await checkPostgresRecovered(world, regionOf(world.topology, site ?? ''))) !== null
      : null,
  repair: async (world) => ((await repairFenceDevice(world)) ? 'fence device repaired' : null),
  plannedActivities: (wan) => {
    const { hosts, orders } = provisionerState.parse(wan['provisioner'])
    return orders.map(({ region, size, orderedNs, doneNs }) => ({
      containers: hosts.map((host) => `${host}.${region}`),
      actions: size === 'standby' ? ['update', 'kill', 'die'] : ['update'],
      fromNs: BigInt(orderedNs),
      toNs: doneNs === null ? null : BigInt(doneNs),
    }))
  },
  watchdogTasks: [{ run: serveProvisioner }, { run: recoverIntents }],
}
