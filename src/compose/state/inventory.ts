// Lists the services that hold an app's data, and pairs each that no longer serves with its successor.
import { isDeepStrictEqual } from 'node:util'
import { findScheme } from '#databases/registry.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { clockFolder } from '#schema/faults/clock-skew.ts'
import { hasTarget } from '#schema/journal/journal.ts'
import type { Span } from '#schema/nanoseconds.ts'
import type { StateItem, Transfer } from '#schema/record/app-state.ts'
import { acceptedPathsOf } from '#schema/topology/accept.ts'
import { EditNeeded } from '#util/errors.ts'
import { keyPatternInFiles, keyPrefixOf } from '#util/keys.ts'
import { isWithinPath } from '#util/paths.ts'
import { addedVolumePrefix, otherNames, writableSourcesOf } from '../load/compose-model.ts'
import { type Definition, reloadDefinition } from '../load/definition.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import type { Instance } from '../topology.ts'
import { type Listing, listFiles } from './list-files.ts'
import { type Mount, splitStoreMounts } from './store-mounts.ts'

/** The mounts of a container that serves the app, and its files. Neither includes the data of a store. */
export interface Storage {
  readonly mounts: readonly Mount[]
  readonly listing?: Listing | undefined
  /** The mounts with the data of a store. */
  readonly dataFolders?: readonly string[]
}

export type Holders = ReadonlyMap<Instance, Storage>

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

/** A cache may have data only in its memory. Any other store has on its disk all that would survive a crash. */
export const keepsDataInFiles = ({ product }: Instance): boolean =>
  findScheme(product)?.database.service.purpose !== 'cache'

/** Whether a service moves as a snapshot of its files, and is therefore held still and compared like an app. */
export function isCopiedStore({ topology }: Definition, { copies }: Succession, instance: Instance): boolean {
  const name = instance.duplicateOf ?? instance.source
  const isCopied = copies !== undefined && copies.pathsOf(name).length > 0
  return isCopied && keepsDataInFiles(instance) && !topology.laggingStores?.includes(name)
}

/** Whether a service's data is one part, whose files are not compared. */
export function isWholeStore(definition: Definition, succession: Succession, instance: Instance): boolean {
  const { contents } = definition.settings.dependencies[instance.duplicateOf ?? instance.source] ?? {}
  return (isStore(instance) || contents !== undefined) && !isCopiedStore(definition, succession, instance)
}

export function sqliteFilesOf({ listing, mounts }: Storage): readonly string[] {
  const isMounted = (path: string): boolean => mounts.some((mount) => isWithinPath(mount.path, path))
  return [...(listing?.files ?? [])].flatMap(([path, { isSqlite }]) => (isSqlite && isMounted(path) ? path : []))
}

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
  selectServing(running: readonly Instance[], record: Pick<DrillRecord, 'faults'>): Promise<readonly Instance[]>
  /** The names by which other services reach each instance. */
  namesIn(definition: Definition): NamesOf
  /** Adds what is known about the transfer of a store. Returns its parts, which may be none. */
  describeStore(item: StateItem, store: Displaced, scene: Scene): Promise<readonly StateItem[]>
  /** Describes the container that should do the work of a service without a successor. */
  findStoppedSuccessor?(holder: Instance, name: string, namesOf: NamesOf): Promise<StateItem['stoppedSuccessor']>
  readonly copies?: FileCopies
  /** The folders that firedrill mounts in a service to transfer its data. */
  readonly transferFolders?: readonly string[]
  /** Whether the user's own file lets this service write to the place for backups. */
  writesBackups?(instance: Instance): boolean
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

export async function findServing(
  world: ComposeWorld,
  record: Pick<DrillRecord, 'faults'>,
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

export const keysOf = ({ drill }: Pick<DrillRecord, 'drill'>): RegExp => keyPatternInFiles(keyPrefixOf(drill))

export const pathsOf = (mounts: readonly Mount[]): readonly string[] => mounts.map(({ path }) => path)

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
): Promise<readonly (readonly [Instance, Storage])[]> {
  const { transferFolders = [] } = succession
  const splitting = instances.map(async (instance) => {
    const mounts = (await listMounts(world, definition, instance)).filter(({ path }) => !transferFolders.includes(path))
    if (!isWholeStore(definition, succession, instance)) return { instance, own: [], others: mounts }
    return { instance, ...(await splitStoreMounts(world, definition, instance, mounts)) }
  })
  const splits = await Promise.all(splitting)
  const dataVolumes = new Set<string | undefined>(
    splits.flatMap(({ own }) => own.flatMap(({ source }) => source ?? [])),
  )
  return splits.map(({ instance, own, others }) => {
    const stated = statedPathsOf(definition, succession, succession.namesIn(definition)(instance)[0]!)
    const statedIn = ({ path: folder, place }: Mount): readonly Mount[] =>
      stated.filter((path) => isWithinPath(folder, path)).map((path) => ({ path, place, source: undefined }))
    const mounts = others.flatMap((mount) => (dataVolumes.has(mount.source) ? statedIn(mount) : mount))
    return [instance, { mounts, dataFolders: pathsOf(own.filter(({ place }) => place === 'volume')) }]
  })
}

export async function listHolders(
  world: ComposeWorld,
  record: Pick<DrillRecord, 'drill' | 'faults'>,
  succession: Succession,
): Promise<Holders> {
  const definition = await reloadDefinition(world.topology)
  const serving = await findServing(world, record, succession)
  const entries = (await listOrdinaryMounts(world, definition, succession, serving)).map(
    async ([instance, storage]) => {
      const { mounts } = storage
      const isWhole = isWholeStore(definition, succession, instance)
      const hasOnlyData = isWhole && mounts.length === 0
      const added = mounts.filter(({ place }) => place === 'container')
      const search = isWhole ? undefined : { pattern: keysOf(record), mounts: pathsOf(added) }
      const listing = hasOnlyData ? undefined : await listFiles(world, instance, pathsOf(mounts), search)
      return [instance, { ...storage, listing }] as const
    },
  )
  return new Map(await Promise.all(entries))
}

/** @throws EditNeeded if a running service lacks a path that the topology accepts */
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
      throw new EditNeeded(file.describe({ path: ['accept', 'parts', index], message }))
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
