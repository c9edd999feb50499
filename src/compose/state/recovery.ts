// Tells a case at rest where the lost data should appear again, and when.
import { databaseOf } from '#databases/registry.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { hasTarget, isMainFault } from '#schema/journal/journal.ts'
import type { RestEvidence } from '#schema/record/manifests.ts'
import { methodLeaves } from '#schema/runbook/runbook-steps.ts'
import { messageOf } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import type { Definition } from '../load/definition.ts'
import type { Instance } from '../topology.ts'
import { automaticSuccession, chooseSuccessor } from './inventory.ts'
import type { NamedData } from './expected-data.ts'
import type { StackManifest } from './stack-manifest.ts'
import { serverOf } from './store-mounts.ts'

export interface Recovery {
  /**
   * Resolves once the transfers have all data, with those that failed. Absent if the runner waits for a backup.
   * @param releasing runs work that needs some of the held services, or all of them
   */
  makeCurrent?(
    releasing: (services: readonly string[] | 'all', work: () => Promise<void>) => Promise<void>,
  ): Promise<RestEvidence['staleTransfers']>
  /** Set if a step after the app's start may still restore data. */
  readonly mayRestoreLate?: boolean
  /** With a real backup, names what it lacks. @param manifest the first one of the case */
  readonly findLacked?: ((manifest: StackManifest) => Promise<readonly NamedData[]>) | undefined
  /** Undefined if the loss has not displaced the holder, or nothing replaces it. */
  successorOf(holder: Instance, record: DrillRecord): Instance | undefined
  isInLostRegion(instance: Instance, record: DrillRecord): boolean
  /** Whether the steps so far have given the stores their data, and made them writable. */
  areStoresReady(record: DrillRecord): Promise<boolean>
  /** Gives a store the time to finish a recovery that continues after its step. */
  waitForStore?(server: Instance): Promise<void>
  /** See `RestEvidence`. */
  readonly hasMergedFiles?: boolean
}

/** See `Recovery.waitForStore`. */
export async function waitForStore(
  world: ComposeWorld,
  definition: Definition,
  instance: Instance,
  signal: AbortSignal,
): Promise<void> {
  const server = serverOf(world, definition, instance)
  if (server === undefined) return
  const { replication } = databaseOf(server.url.scheme)
  // A server that replays its archive already answers queries, but with earlier data.
  const poll = async (): Promise<readonly string[]> => {
    try {
      await replication?.ping(server)
      return (await replication?.refusesWrites(server)) ? ['it is still recovering'] : []
    } catch (error) {
      return [messageOf(error)]
    }
  }
  const hasExited = async () => findContainer(await world.containers(), instance)?.state !== 'running'
  // After a timeout, the manifest reports the server's error.
  await waitUntil(poll, world.topology.defaults.within.steady, signal, undefined, undefined, hasExited)
}

/** The user's own restore, into the same containers or into dormant ones. */
export function restoreOf(world: ComposeWorld, definition: Definition, signal: AbortSignal): Recovery {
  const faultsOn = ({ service }: Instance, { faults }: DrillRecord) =>
    faults.filter((fault) => isMainFault(fault) && hasTarget(fault, service))
  const isGone = (instance: Instance, record: DrillRecord): boolean =>
    faultsOn(instance, record).some(({ kind, healedNs }) => kind !== 'disk-loss' && healedNs === null)
  return {
    isInLostRegion: isGone,
    successorOf(holder, record) {
      if (!isGone(holder, record))
        return faultsOn(holder, record).some(({ kind }) => kind === 'disk-loss') ? holder : undefined
      const others = world.topology.instances.filter(
        (other) => other.site !== null && other.role !== 'job' && !isGone(other, record),
      )
      return chooseSuccessor(holder, others, definition, automaticSuccession.namesIn(definition)).successor
    },
    async areStoresReady({ runbook, steps, faults }) {
      const restores = methodLeaves(runbook).filter(({ step }) => step.exec?.restore)
      const hasDisks = faults.every(({ kind, healedNs }) => kind !== 'disk-loss' || healedNs !== null)
      return hasDisks && restores.every(({ at }) => steps.some((taken) => taken.at === at))
    },
    waitForStore: (instance) => waitForStore(world, definition, instance, signal),
  }
}
