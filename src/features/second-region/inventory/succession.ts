// Tells the inventory of src/compose/state/ that the twins in the primary region take over, and with which data.
import { type ComposeWorld, findContainer } from '#compose/health.ts'
import { type Definition, reloadDefinition } from '#compose/load/definition.ts'
import { itemOf } from '#compose/state/displaced-parts.ts'
import { type Displaced, findSuccessor, type Scene, type Succession } from '#compose/state/inventory.ts'
import { observeState } from '#compose/state/observer.ts'
import { findScheme } from '#databases/registry.ts'
import type { Observation, ObserverScope } from '#extensions/observer.ts'
import type { DrillScope } from '#run/drill-scope.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import type { Recovery } from '#compose/state/recovery.ts'
import { OrdinaryData } from '../backup/ordinary-data.ts'
import { checkPlanForRealBackup, loadRealBackup } from '../backup/real-backup.ts'
import { backupVolume, dumpFolder } from '../generation/generate.ts'
import { optionsFolder } from '../generation/server-command.ts'
import { ReplicatedStore } from '../operator/replicas.ts'
import { readPrimaryRegion } from '../operator/state.ts'
import { maxDataAgeMs } from '../topology.ts'
import { failoverOf } from './recovery.ts'
import { TransferSchedule } from './transfer-schedule.ts'
import { backupTransferOf, observeReplica, transferOfFiles, transferOfStore } from './transfers.ts'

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
    return [{ ...item, transfer: transferOfStore(secondRegion, record.runbook, name, mounts) }]
  // The user's own restore has replaced a destroyed disk.
  if (successor === holder) return [item]

  const store = new ReplicatedStore(world, definition, name, signal)
  const isFailover = record.steps.findLast(({ action }) => action !== null)?.action === 'failover'
  // A planned move uses a replica in every pattern.
  if (secondRegion.pattern === 'backup' && isFailover)
    return [{ ...item, transfer: backupTransferOf(secondRegion, record.runbook) }]
  const transfer = await observeReplica(store, successor.site!)
  // A replica cannot read unlogged tables before its promotion.
  const unlogged = transfer.hasTakenOver ? await store.listUnloggedTables(successor.site!) : []
  const tables = unlogged.map((path): StateItem => ({
    ...itemOf(displaced, 'table'),
    path,
    transfer: { method: 'none' },
  }))
  return [{ ...item, transfer }, ...tables]
}

function successionOf(world: ComposeWorld, { outline }: Definition, { signal, runbook }: ObserverScope): Succession {
  const secondRegion = world.topology.secondRegion!
  const { firstRegionOnly, copies, pattern } = secondRegion
  const backupMounts = [...outline.services.values()].flatMap(({ volumes }) =>
    volumes.filter(({ source }) => source === backupVolume),
  )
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
    transferFolders: [
      optionsFolder,
      ...(pattern === 'backup' ? [dumpFolder] : []),
      ...backupMounts.map(({ target }) => target),
    ],
    writesBackups: ({ source }) => secondRegion.backupWriters?.includes(source) === true,
    copies: {
      withinMs: maxDataAgeMs(secondRegion),
      pathsOf: (name) => copies.filter(({ service }) => service === name).map(({ path }) => path),
      transferOf: (name, path) => transferOfFiles(secondRegion, runbook, name, path),
    },
  }
}

export async function observeTransfers(scope: DrillScope): Promise<readonly Observation[] | undefined> {
  const world = scope.world as ComposeWorld
  if (world.topology.secondRegion === undefined) return undefined
  const { runbook } = scope
  if (world.topology.hasRealData) checkPlanForRealBackup(runbook)
  const definition = await reloadDefinition(world.topology)
  const succession = successionOf(world, definition, scope)
  const schedule = await TransferSchedule.open(scope, definition)
  let findLacked: Recovery['findLacked']
  if (world.topology.hasRealData) {
    const scene = { world, definition, scope, succession, recovery: failoverOf(world, definition, scope.signal) }
    await using ordinary = runbook.case?.isAtRest ? await OrdinaryData.list(scene) : undefined
    schedule.realBackup = await loadRealBackup(scope, definition, async () => ordinary?.checkRestored())
    findLacked = ordinary?.findLacked
  }
  if (schedule.obstacle !== undefined) return [schedule]
  const recoveryOf: typeof failoverOf = (...scene) => ({
    ...failoverOf(...scene),
    findLacked,
    makeCurrent: (releasing) => schedule.makeCurrent(releasing),
  })
  const isRestore = runbook.case?.isAtRest === true && runbook.failover === undefined
  const state = await observeState(scope, succession, isRestore ? undefined : recoveryOf)
  return state === undefined ? [schedule] : [schedule, state]
}
