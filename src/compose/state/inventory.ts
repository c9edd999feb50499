// Pairs each service that no longer serves with its successor, and lists the parts that had to move with it.
import { isDeepStrictEqual } from 'node:util'
import { findScheme } from '#databases/registry.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { clockFolder } from '#schema/faults/clock-skew.ts'
import { hasTarget, isMainFault } from '#schema/journal/journal.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import type { StateItem, Transfer } from '#schema/record/app-state.ts'
import { acceptedPathsOf } from '#schema/topology/accept.ts'
import { EnvironmentError } from '#util/errors.ts'
import { keyPatternInFiles, keyPrefixOf } from '#util/keys.ts'
import { isWithinPath } from '#util/paths.ts'
import { addedVolumePrefix, otherNames, writableSourcesOf } from '../load/compose-model.ts'
import { type Definition, reloadDefinition } from '../load/definition.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import { defaultPortOf } from '../load/recognize.ts'
import type { Instance } from '../topology.ts'
import { compareFolders, findNamesake, type Folder } from './folders.ts'
import { type Listing, listFiles } from './list-files.ts'
import { type Mount, splitStoreMounts } from './store-mounts.ts'
import { digestUploads, listTemplates } from './written-files.ts'

/** The mounts of a container that serves the app, and its files. Neither includes the data of a store. */
interface Storage {
  readonly mounts: readonly Mount[]
  readonly listing?: Listing | undefined
}

export type Holders = ReadonlyMap<Instance, Storage>
export type InventoryItem = StateItem & { readonly missingNames?: ReadonlySet<string> }

/** The kinds of fault after which other containers serve instead of the target. */
export const displacingKinds = new Set([
  'power-loss',
  'host-loss',
  'region-freeze',
  'partition',
  'container-kill',
  'container-pause',
])

/** The kinds of service whose state describes the cluster, and not the app. */
const coordinators = new Set<string | undefined>(['coordinator', 'sentinel', 'etcd'])

/** Other rules judge a service that keeps restarting. */
const runningStates = new Set<string | undefined>(['running', 'restarting'])

export const isStore = ({ product, role }: Instance): boolean => role === 'replica' || product !== undefined

type NamesOf = (instance: Instance) => readonly string[]

/** The periodic copies that take files to the successors. They keep the files' times. */
interface FileCopies {
  readonly withinMs: number
  pathsOf(service: string): readonly string[]
  transferOf(service: string, path: string): Transfer
}

/** The way in which other containers take over in one world. */
export interface Succession {
  /** Selects the running instances that serve the app. */
  selectServing(running: readonly Instance[], record: DrillRecord): Promise<readonly Instance[]>
  /** The names by which other services reach each instance. */
  namesIn(definition: Definition): NamesOf
  /** Adds what is known about the transfer of a store. Returns its parts, which may be none. */
  describeStore(item: StateItem, store: Displaced, scene: Scene): Promise<readonly StateItem[]>
  /** Describes the container that should do the work of a service without a successor. */
  findStoppedSuccessor?(holder: Instance, name: string, namesOf: NamesOf): Promise<StateItem['stoppedSuccessor']>
  readonly copies?: FileCopies
  /** The folders that firedrill mounts in a store to transfer its data. */
  readonly transferFolders?: readonly string[]
}

/** In a stack that fails over automatically, every running container serves unless a fault has displaced it. */
export const automaticSuccession: Succession = {
  async selectServing(running, record) {
    const active = record.faults.filter(({ kind, healedNs }) => displacingKinds.has(kind) && healedNs === null)
    return running.filter(
      ({ service, site }) =>
        !active.some((fault) => hasTarget(fault, service) || fault.isolatedAreas.some((area: string) => area === site)),
    )
  },
  namesIn:
    ({ outline }) =>
    ({ source }) => [source, ...otherNames(outline.services.get(source)!)],
  describeStore: async (item) => (item.isDatabase || !coordinators.has(item.product) ? [item] : []),
}

async function findServing(
  world: ComposeWorld,
  record: DrillRecord,
  succession: Succession,
): Promise<readonly Instance[]> {
  const containers = await world.containers()
  const running = world.topology.instances
    .filter(({ site, role, isGenerated }) => site !== null && role !== 'job' && !isGenerated)
    .filter((instance) => runningStates.has(findContainer(containers, instance)?.state))
  return succession.selectServing(running, record)
}

/**
 * Finds the instance that replaces a lost one. The user states that with a shared name, or with a workload that calls
 * them in different regions. Otherwise, members replace each other, as do apps that run the same program.
 */
export function findSuccessor(lost: Instance, serving: readonly Instance[], namesOf: NamesOf) {
  for (const name of namesOf(lost)) {
    const named = serving.filter((other) => namesOf(other).includes(name))
    const successor = named.find(({ replica }) => replica === lost.replica) ?? named[0]
    if (successor !== undefined) return { successor, name, isStated: true }
  }
  const counterpart = serving.find(({ service }) => lost.counterparts?.includes(service))
  const programOf = ({ copyOf, service }: Instance): string => copyOf ?? service
  const similar = serving.find((other) =>
    lost.role === 'replica' ? other.role === 'replica' : programOf(other) === programOf(lost),
  )
  return { successor: counterpart ?? similar, name: namesOf(lost)[0]!, isStated: counterpart !== undefined }
}

/** Whether two instances get the same variables and files, which may select their work, such as a queue. */
function haveSameSettings({ outline }: Definition, ...instances: readonly [Instance, Instance]): boolean {
  const [first, second] = instances.map(({ source }) => {
    const { environment, volumes, configs, secrets, working_dir: folder } = outline.services.get(source)!
    return [environment, volumes.filter(({ type }) => type === 'bind'), configs, secrets, folder]
  })
  return isDeepStrictEqual(first, second)
}

/** Like `findSuccessor`, but prefers an instance with the same settings, and says if nothing states that another will do. */
export function chooseSuccessor(
  lost: Instance,
  serving: readonly Instance[],
  definition: Definition,
  namesOf: NamesOf,
) {
  const twins = serving.filter((other) => haveSameSettings(definition, lost, other))
  const { successor, name, isStated } = findSuccessor(
    lost,
    serving.includes(lost) ? [lost] : [...twins, ...serving],
    namesOf,
  )
  return { successor, name, hasOtherSettings: successor !== undefined && !isStated && !twins.includes(successor) }
}

/** The services of other regions that replace no lost one. Any of them may do this one's work with another program. */
function findPossibleSuccessors(lost: Instance, serving: readonly Instance[], scene: Scene): readonly string[] {
  const namesOf = scene.succession.namesIn(scene.definition)
  return serving
    .filter((other) => other.site !== lost.site && !isStore(other))
    .filter((other) => scene.displaced.every(({ holder }) => !findSuccessor(holder, [other], namesOf).successor))
    .map(({ service }) => service)
}

/** The mounts whose contents can change: the writable ones, and those that a job fills. */
async function listMounts(world: ComposeWorld, definition: Definition, instance: Instance): Promise<readonly Mount[]> {
  const { outline, settings, topology } = definition
  const serviceOf = ({ source }: Instance) => outline.services.get(source)!
  const jobs = topology.instances.filter(({ role }) => role === 'job')
  const outputs = jobs.map(serviceOf).flatMap(writableSourcesOf)
  const { mounts } = await world.storageOf(instance)
  return mounts.flatMap(({ path, volume, isWritable }): Mount | [] => {
    const source = serviceOf(instance).volumes.find(({ target }) => target === path)?.source
    if (path === clockFolder) return []
    if (volume.includes(addedVolumePrefix)) return { path, source, place: 'container' }
    if (settings.outside.includes(source!)) return { path, source, place: 'shared' }
    if (isWritable) return { path, source, place: 'volume' }
    return outputs.includes(source!) ? { path, source, place: 'output' } : []
  })
}

const keysOf = ({ drill }: DrillRecord): RegExp => keyPatternInFiles(keyPrefixOf(drill))

const pathsOf = (mounts: readonly Mount[]): readonly string[] => mounts.map(({ path }) => path)

/** The paths of a service that the topology copies or accepts. */
export function statedPathsOf({ settings }: Definition, { copies }: Succession, name: string): readonly string[] {
  return [...(copies?.pathsOf(name) ?? []), ...acceptedPathsOf(settings.accept, name)]
}

/**
 * Lists the mounts of each instance, without those that hold a store's data. Another service may share such a volume,
 * as a backup job does. It then keeps only the paths in it that the topology names.
 */
async function listOrdinaryMounts(
  world: ComposeWorld,
  definition: Definition,
  succession: Succession,
  instances: readonly Instance[],
): Promise<readonly (readonly [Instance, readonly Mount[]])[]> {
  const { transferFolders = [] } = succession
  const splitting = instances.map(async (instance) => {
    const mounts = await listMounts(world, definition, instance)
    if (!isStore(instance)) return { instance, own: [], others: mounts }
    const ofUser = mounts.filter(({ path }) => !transferFolders.includes(path))
    return { instance, ...(await splitStoreMounts(world, definition, instance, ofUser)) }
  })
  const splits = await Promise.all(splitting)
  const dataVolumes = new Set<string | undefined>(
    splits.flatMap(({ own }) => own.flatMap(({ source }) => source ?? [])),
  )
  return splits.map(({ instance, others }) => {
    const stated = statedPathsOf(definition, succession, succession.namesIn(definition)(instance)[0]!)
    const statedIn = ({ path: folder, place }: Mount): readonly Mount[] =>
      stated.filter((path) => isWithinPath(folder, path)).map((path) => ({ path, place, source: undefined }))
    return [instance, others.flatMap((mount) => (dataVolumes.has(mount.source) ? statedIn(mount) : mount))]
  })
}

export async function listHolders(world: ComposeWorld, record: DrillRecord, succession: Succession): Promise<Holders> {
  const definition = await reloadDefinition(world.topology)
  const serving = await findServing(world, record, succession)
  const entries = (await listOrdinaryMounts(world, definition, succession, serving)).map(async ([instance, mounts]) => {
    const hasOnlyData = isStore(instance) && mounts.length === 0
    const added = mounts.filter(({ place }) => place === 'container')
    const search = isStore(instance) ? undefined : { pattern: keysOf(record), mounts: pathsOf(added) }
    const listing = hasOnlyData ? undefined : await listFiles(world, instance, pathsOf(mounts), search)
    return [instance, { mounts, listing }] as const
  })
  return new Map(await Promise.all(entries))
}

/** @throws EnvironmentError if a running service lacks a path that the topology accepts */
export async function requireAcceptedPaths(
  world: ComposeWorld,
  { file, settings, topology }: Definition,
): Promise<void> {
  const { accept } = settings
  for (const instance of topology.instances.filter(({ isDormant, role }) => !isDormant && role !== 'job'))
    for (const path of acceptedPathsOf(accept, instance.source)) {
      const { exitCode } = await world.execWithTools(instance, ['test', '-e', `/proc/1/root${path}`])
      if (exitCode === 0) continue
      const index = accept!.parts.indexOf(`${instance.source}:${path}`)
      const message = `${instance.source} has no ${path}. Correct the path, or create it in "setup".`
      throw new EnvironmentError(file.describe({ path: ['accept', 'parts', index], message }))
    }
}

/** A service that no longer serves, or whose disk was destroyed. The latter is its own successor. */
export interface Displaced extends Storage {
  readonly name: string
  readonly holder: Instance
  readonly successor: Instance | undefined
  readonly stoppedSuccessor: StateItem['stoppedSuccessor']
  readonly hasOtherSettings: boolean
  /** The paths that the topology copies or accepts. */
  readonly stated: readonly string[]
}

export interface Scene {
  readonly succession: Succession
  readonly world: ComposeWorld
  readonly definition: Definition
  readonly displaced: readonly Displaced[]
  readonly undisturbed: Span | undefined
  readonly record: DrillRecord
}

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
  const folders: readonly Folder[] =
    before && after
      ? compareFolders({ before, after, copiedWithinMs, undisturbed, sent, redact }, declared)
      : declared.map((path) => ({ path, missingNames: new Set() }))
  const isServer = isKnownServer(definition, service) || service.name in definition.settings.dependencies
  const innermostFirst = volumes.toSorted((left, right) => right.path.length - left.path.length)
  const filled = folders.filter(({ path, files }) => stated.includes(path) || files?.written)
  const usedFolders = [...(before?.emptyFolders ?? []), ...filled.map(({ path }) => path)]
  return folders.flatMap((folder) => {
    const { path, files, databases = [] } = folder
    const mount = innermostFirst.find((volume) => isWithinPath(volume.path, path))
    const isEmpty = files?.total === 0
    const isRemainder = stated.some((inner) => inner !== path && isWithinPath(path, inner))
    if (isRemainder && isEmpty) return []
    if (mount !== undefined && !stated.includes(path) && !isOwner(scene, service, mount)) return []
    return {
      ...itemOf(service, 'files'),
      ...folder,
      transfer: copies?.transferOf(service.name, path),
      namesake: isEmpty && path === mount?.path ? findNamesake(path, usedFolders, pathsOf(volumes)) : undefined,
      place: mount?.place === 'volume' && before?.files.has(mount.path) ? 'file' : (mount?.place ?? 'container'),
      // All files of a database server must be from the same moment, and not only those that it has open.
      databases: isServer && databases.length > 0 ? [path] : databases,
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
    if (isStore(holder) || (mounts.length === 0 && isKnownServer(definition, service)))
      return [...(await describeStore(scene, service)), ...(await describeOtherMounts(scene, service))]
    // A standby may have stopped because it lacks its files.
    const files = successor || stoppedSuccessor ? await describeFiles(scene, service) : []
    const possibleSuccessors = successor ? undefined : findPossibleSuccessors(holder, serving, scene)
    return [{ ...itemOf(service, 'service'), stoppedSuccessor, hasOtherSettings, possibleSuccessors }, ...files]
  })
  return (await Promise.all(items)).flat()
}
