// The reference stack's additions to the generic faults: its provisioner and its status endpoints.
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { provisionerState } from '#services/shared/reference/provisioner.ts'
import type { Stack } from '#harness/plugin.ts'
import { regionOf } from '#protocol/fault-target.ts'
import { recoverIntents } from '../control/recover-intents.ts'
import { readStandbyRegions } from '../control/sizes.ts'
import { checkPostgresRecovered } from './postgres-status.ts'
import { serveProvisioner } from './provision.ts'
import { provisionerClaims } from './standby-claims.ts'

export const referenceFaultHooks = {
  claims: async (world) => provisionerClaims(world.topology, await readStandbyRegions(world)),
  hasRecovered: async (world, { service, site }) =>
    service === 'postgres'
      ? (await checkPostgresRecovered(world, regionOf(world.topology, site ?? ''))) !== null
      : null,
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
} satisfies Partial<Stack<ReferenceTopology>>
