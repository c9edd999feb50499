// Lists the parts that had to move with each service that no longer serves.
import { findScheme } from '#databases/registry.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { hasTarget, isMainFault } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import { isWithinPath } from '#util/paths.ts'
import { type Definition, reloadDefinition } from '../load/definition.ts'
import type { ComposeWorld } from '../health.ts'
import { defaultPortOf } from '../load/recognize.ts'
import type { Instance } from '../topology.ts'
import { compareFolders, findNamesake, type Folder } from './folders.ts'
import { listFiles } from './list-files.ts'
import type { Mount } from './store-mounts.ts'
import { digestUploads, listTemplates } from './written-files.ts'
import {
  chooseSuccessor,
  type Displaced,
  findServing,
  findSuccessor,
  type Holders,
  isStore,
  isWholeStore,
  keepsDataInFiles,
  keysOf,
  pathsOf,
  type Scene,
  statedPathsOf,
  type Succession,
} from './inventory.ts'

export type InventoryItem = StateItem & { readonly missingNames?: ReadonlySet<string> }

export const itemOf = ({ name, holder, successor }: Displaced, kind: StateItem['kind']): StateItem => ({
  kind,
  service: name,
  holder: holder.service,
  successor: successor?.service ?? null,
})

/** Whether a service is a well-known server, such as memcached or Elasticsearch, even if firedrill has no driver for it. */
function isKnownServer({ outline }: Definition, { name, holder }: Displaced): boolean {
  return defaultPortOf(name, outline.services.get(holder.source)!) !== undefined
}

function describeStore(scene: Scene, store: Displaced): Promise<readonly StateItem[]> {
  const { name, holder } = store
  const { dependencies = [] } = scene.world.topology
  const isPrimary = dependencies.some((other) => other.isPrimary && other.service === holder.service)
  const { optional } = scene.definition.settings.dependencies[name] ?? {}
  const isCache = holder.product === undefined || findScheme(holder.product)?.database.service?.purpose === 'cache'
  const item: StateItem = {
    ...itemOf(store, 'store'),
    stoppedSuccessor: store.stoppedSuccessor,
    product: holder.product,
    isDatabase: holder.role === 'replica' || isPrimary,
    isOptionalCache: optional === true && isCache,
    dataFolders: keepsDataInFiles(holder) && store.dataFolders?.length ? store.dataFolders : undefined,
  }
  return scene.succession.describeStore(item, store, scene)
}

/**
 * Whether a service reports this mount. Of the services that share a volume, that is one for which the topology names
 * a path there, or else the first that can write to it. A plan then names each volume once.
 */
function isOwner({ displaced }: Scene, { name }: Displaced, { source }: Mount): boolean {
  const users = displaced.flatMap((user) =>
    user.mounts.filter((mount) => source !== undefined && mount.source === source).map((mount) => ({ user, mount })),
  )
  const owner =
    users.find(({ user, mount }) => user.stated.some((path) => isWithinPath(mount.path, path))) ??
    users.find(({ mount }) => mount.place !== 'output') ??
    users[0]
  return owner === undefined || owner.user.name === name
}

async function describeFiles(scene: Scene, service: Displaced): Promise<readonly InventoryItem[]> {
  const { world, definition, undisturbed, record } = scene
  const { listing: before, mounts, stated, holder, successor } = service
  const { copies } = scene.succession
  const volumes = mounts.filter(({ place }) => place !== 'container')
  const declared = [...new Set([...pathsOf(volumes), ...stated])]
  const after = successor
    ? await listFiles(world, successor, pathsOf(mounts))
    : before && { ...before, files: new Map() }
  const copiedWithinMs = copies?.withinMs ?? 0
  const uploads = digestUploads(listTemplates(definition))
  const sent = successor === holder ? undefined : { keys: keysOf(record), uploads }
  const redact = (text: string): string => world.redact(text)
  const isRestored = (path: string): boolean => copies?.transferOf(service.name, path).method === 'backup'
  const folders: readonly Folder[] =
    before && after
      ? compareFolders({ before, after, copiedWithinMs, undisturbed, isRestored, sent, redact }, declared)
      : declared.map((path) => ({ path, missingNames: new Set() }))
  const isStated = service.name in definition.settings.dependencies && !world.topology.apps?.includes(holder.service)
  const isServer = isStore(holder) || isStated || isKnownServer(definition, service)
  const isOfServer = (isServer && !isWholeStore(definition, scene.succession, holder)) || undefined
  const hasFiles = folders.some(({ path, files }) => stated.includes(path) && files?.total)
  const innermostFirst = volumes.toSorted((left, right) => right.path.length - left.path.length)
  const filled = folders.filter(({ path, files }) => stated.includes(path) || files?.written)
  const usedFolders = [...(before?.emptyFolders ?? []), ...filled.map(({ path }) => path)]
  return folders.flatMap((folder) => {
    const { path, files } = folder
    const mount = innermostFirst.find((volume) => isWithinPath(volume.path, path))
    const isEmpty = files?.total === 0
    const isRemainder = stated.some((inner) => inner !== path && isWithinPath(path, inner))
    // An image may declare a volume that only another role of its server uses.
    const isSpare = isOfServer && hasFiles && copies?.transferOf(service.name, path).method === 'copy'
    if (isEmpty && (isRemainder || isSpare)) return []
    if (mount !== undefined && !stated.includes(path) && !isOwner(scene, service, mount)) return []
    return {
      ...itemOf(service, 'files'),
      ...folder,
      transfer: copies?.transferOf(service.name, path),
      namesake: isEmpty && path === mount?.path ? findNamesake(path, usedFolders, pathsOf(volumes)) : undefined,
      place: mount?.place === 'volume' && before?.files.has(mount.path) ? 'file' : (mount?.place ?? 'container'),
      isOfServer,
    }
  })
}

/** The parts in a store's mounts. Its other files may be its data, which is transferred in its own way. */
async function describeOtherMounts(scene: Scene, store: Displaced): Promise<readonly InventoryItem[]> {
  const { mounts, holder, successor } = store
  if (mounts.length === 0 || successor === undefined) return []
  const isMounted = (path: string): boolean => mounts.some((mount) => isWithinPath(mount.path, path))
  const items = await describeFiles(scene, { ...store, stated: store.stated.filter(isMounted) })
  return items.flatMap((item) => (isMounted(item.path!) ? { ...item, product: holder.product } : []))
}

/** The services of other regions that replace no lost one. Any of them may do this one's work with another program. */
function findPossibleSuccessors(lost: Instance, serving: readonly Instance[], scene: Scene): readonly string[] {
  const namesOf = scene.succession.namesIn(scene.definition)
  return serving
    .filter((other) => other.site !== lost.site && !isStore(other))
    .filter((other) => scene.displaced.every(({ holder }) => !findSuccessor(holder, [other], namesOf).successor))
    .map(({ service }) => service)
}

/** Lists the parts of each service that has been displaced since `before`. */
export async function compareHolders(
  world: ComposeWorld,
  record: DrillRecord,
  succession: Succession,
  before: Holders,
  originWallMs: number,
): Promise<readonly InventoryItem[]> {
  const { copies } = succession
  const [serving, definition] = await Promise.all([
    findServing(world, record, succession),
    reloadDefinition(world.topology),
  ])
  const namesOf = succession.namesIn(definition)
  const hasLostDisk = ({ service }: Instance): boolean =>
    record.faults.some((fault) => fault.kind === 'disk-loss' && hasTarget(fault, service))
  const affected = [...before].filter(([holder]) => !serving.includes(holder) || hasLostDisk(holder))
  const displaced = await Array.fromAsync(affected, async ([holder, storage]): Promise<Displaced> => {
    const { successor, name, hasOtherSettings } = chooseSuccessor(holder, serving, definition, namesOf)
    const stated = statedPathsOf(definition, succession, name)
    const stoppedSuccessor = successor ? undefined : await succession.findStoppedSuccessor?.(holder, name, namesOf)
    return { ...storage, name, holder, successor, stoppedSuccessor, hasOtherSettings, stated }
  })
  // Only those copies are known to keep the times of files.
  const fault = copies && record.faults.findLast(isMainFault)
  const undisturbed = fault && { fromMs: originWallMs, toMs: originWallMs + sinceMs(record.originNs, fault.lastNs) }
  const scene = { world, definition, displaced, undisturbed, record, succession }
  const items = displaced.map(async (service): Promise<readonly InventoryItem[]> => {
    const { holder, successor, stoppedSuccessor, hasOtherSettings, mounts } = service
    if (isWholeStore(definition, succession, holder) || (mounts.length === 0 && isKnownServer(definition, service)))
      return [...(await describeStore(scene, service)), ...(await describeOtherMounts(scene, service))]
    // A standby may have stopped because it lacks its files.
    const files = successor || stoppedSuccessor ? await describeFiles(scene, service) : []
    const possibleSuccessors = successor ? undefined : findPossibleSuccessors(holder, serving, scene)
    return [{ ...itemOf(service, 'service'), stoppedSuccessor, hasOtherSettings, possibleSuccessors }, ...files]
  })
  return (await Promise.all(items)).flat()
}
