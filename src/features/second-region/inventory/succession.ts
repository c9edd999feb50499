// Tells the inventory of src/compose/state/ that the twins in the primary region take over, and with which data.
import { type ComposeWorld, findContainer } from '#compose/health.ts'
import { type Displaced, findSuccessor, itemOf, type Scene, type Succession } from '#compose/state/inventory.ts'
import { observeState } from '#compose/state/observer.ts'
import { findScheme } from '#databases/registry.ts'
import type { Observation, ObserverScope } from '#extensions/observer.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import { dumpFolder } from '../generation/generate.ts'
import { optionsFolder } from '../generation/server-command.ts'
import { ReplicatedStore } from '../operator/replicas.ts'
import { readPrimaryRegion } from '../operator/state.ts'
import { maxDataAgeMs, type SecondRegion } from '../topology.ts'
import { failoverOf } from './recovery.ts'
import { observeTransfer, transferOfFiles, transferOfStore } from './transfers.ts'

/** Returns the store with its transfer, and then each table whose rows the successor lacks. */
async function describeStore(
  found: StateItem,
  displaced: Displaced,
  { world, definition, record }: Scene,
  signal: AbortSignal,
): Promise<readonly StateItem[]> {
  const secondRegion = world.topology.secondRegion!
  const { name, holder, successor, mounts } = displaced
  const replication = findScheme(holder.product)?.database.replication
  const support = secondRegion.pattern === 'backup' ? replication?.dumps : replication
  const hasUrl = definition.settings.dependencies[name]?.url !== undefined
  const item = { ...found, isReplicable: hasUrl && support !== undefined }
  if (successor === undefined) return [item]
  if (!secondRegion.replicated.includes(name))
    return [{ ...item, transfer: transferOfStore(secondRegion, name, mounts) }]
  // The user's own restore has replaced a destroyed disk.
  if (successor === holder) return [item]

  const store = new ReplicatedStore(world, definition, name, signal)
  const isFailover = record.steps.findLast(({ action }) => action !== null)?.action === 'failover'
  const transfer = await observeTransfer(secondRegion, store, { region: successor.site!, isFailover })
  // A dump includes the rows of unlogged tables, and a replica cannot read such tables before its promotion.
  const isPromoted = transfer.method === 'replica' && transfer.hasTakenOver
  const unlogged = isPromoted ? await store.listUnloggedTables(successor.site!) : []
  const tables = unlogged.map((path): StateItem => ({
    ...itemOf(displaced, 'table'),
    path,
    transfer: { method: 'none' },
  }))
  return [{ ...item, transfer }, ...tables]
}

function successionOf(world: ComposeWorld, secondRegion: SecondRegion, { signal }: ObserverScope): Succession {
  const { firstRegionOnly, copies } = secondRegion
  return {
    async selectServing(running) {
      const primary = await readPrimaryRegion(world)
      return running.filter(({ site, source }) => site === primary || firstRegionOnly.includes(source))
    },
    namesIn:
      () =>
      ({ source, duplicateOf = source }) => [duplicateOf],
    describeStore: (item, store, scene) => describeStore(item, store, scene, signal),
    async findStoppedSuccessor(holder, name, namesOf) {
      if (firstRegionOnly.includes(name)) return undefined
      const primary = await readPrimaryRegion(world)
      const candidates = world.topology.instances.filter(({ site }) => site === primary)
      const successor = findSuccessor(holder, candidates, namesOf).successor!
      const state = findContainer(await world.containers(), successor)?.state
      return { name: successor.service, wasStarted: state !== 'created' }
    },
    transferFolders: secondRegion.pattern === 'backup' ? [optionsFolder, dumpFolder] : [optionsFolder],
    copies: {
      withinMs: maxDataAgeMs(secondRegion),
      pathsOf: (name) => copies.filter(({ service }) => service === name).map(({ path }) => path),
      transferOf: (name, path) => transferOfFiles(secondRegion, name, path),
    },
  }
}

export async function observeTransfers(scope: ObserverScope): Promise<Observation | undefined> {
  const world = scope.world as ComposeWorld
  const { secondRegion } = world.topology
  if (secondRegion === undefined) return undefined
  const isRestore = scope.runbook.case?.isAtRest === true && scope.runbook.failover === undefined
  return observeState(scope, successionOf(world, secondRegion, scope), isRestore ? undefined : failoverOf)
}
