// The reference stack's background work: scaling regions, and finishing interrupted operations.
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { provisionerState } from '#services/shared/reference/provisioner.ts'
import type { Stack } from '#harness/plugin.ts'
import { recoverIntents } from '../control/recover-intents.ts'
import { serveProvisioner } from './provision.ts'

export const referenceFaultHooks = {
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
