// Pairs each service that no longer serves with its successor, and compares their files.
import type { DrillRecord } from '#stacks/plugin.ts'
import { hasTarget } from '#schema/journal/journal.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import { regionA, regionB, twinOf } from '#schema/topology/second-region.ts'
import { otherNames } from '../compose-model.ts'
import { type Definition, reloadDefinition } from '../definition.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import { ReplicatedStore } from '../second-region/replicas.ts'
import { readRegionState } from '../second-region/state.ts'
import type { Instance } from '../topology.ts'
import { compareFolders, keepOwnVolumes } from './folders.ts'
import { type Listing, listFiles } from './list-files.ts'

/** The containers that currently serve the app, each with its file listing. A store has no listing. */
export type Holders = ReadonlyMap<Instance, Listing | undefined>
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

const isStore = ({ product, role }: Instance): boolean => role === 'replica' || product !== undefined

async function findServing(world: ComposeWorld, record: DrillRecord): Promise<readonly Instance[]> {
  const { instances, secondRegion } = world.topology
  const containers = await world.containers()
  const primary = secondRegion && (await readRegionState(world)).primary
  const active = record.faults.filter(({ kind, healedNs }) => displacingKinds.has(kind) && healedNs === null)
  return instances.filter((instance) => {
    const { site, service, role } = instance
    if (site === null || role === 'job' || instance.isGenerated) return false
    if (findContainer(containers, instance)?.state !== 'running') return false
    if (secondRegion !== undefined) return site === primary || secondRegion.firstRegionOnly.includes(instance.source)
    return !active.some(
      (fault) => hasTarget(fault, service) || fault.isolatedAreas.some((area: string) => area === site),
    )
  })
}

export async function listHolders(world: ComposeWorld, record: DrillRecord): Promise<Holders> {
  const entries = (await findServing(world, record)).map(
    async (instance) => [instance, isStore(instance) ? undefined : await listFiles(world, instance)] as const,
  )
  return new Map(await Promise.all(entries))
}

type NamesOf = (instance: Instance) => readonly string[]

/** The names by which other services reach each instance. */
function namesIn({ topology, outline: { services } }: Definition): NamesOf {
  if (topology.secondRegion !== undefined) {
    const originals = topology.instances.filter(({ site }) => site === regionA).map(({ source }) => source)
    return ({ source, site }) => [originals.find((name) => site === regionB && twinOf(name) === source) ?? source]
  }
  return ({ source }) => [source, ...otherNames(services.get(source)!)]
}

/**
 * Finds the instance that replaces a lost one. A shared name is the best evidence. Otherwise, members replace each
 * other, as do apps that run the same program.
 */
function findSuccessor(lost: Instance, serving: readonly Instance[], namesOf: NamesOf) {
  for (const name of namesOf(lost)) {
    const named = serving.filter((other) => namesOf(other).includes(name))
    const successor = named.find(({ replica }) => replica === lost.replica) ?? named[0]
    if (successor !== undefined) return { successor, name }
  }
  const programOf = ({ copyOf, service }: Instance): string => copyOf ?? service
  const successor = serving.find((other) =>
    lost.role === 'replica' ? other.role === 'replica' : programOf(other) === programOf(lost),
  )
  return { successor, name: namesOf(lost)[0]! }
}

/**
 * Lists the unlogged tables whose rows the successor lacks. A dump includes those rows, so the pattern `backup` loses
 * them only in a failback, which uses a replica.
 */
async function listUnloggedTables(
  world: ComposeWorld,
  definition: Definition,
  { name, successor: { site } }: Readonly<{ name: string; successor: Instance }>,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { replicated = [], pattern } = world.topology.secondRegion ?? {}
  if (!replicated.includes(name) || (pattern === 'backup' && site === regionB)) return []
  return new ReplicatedStore(world, definition, name, signal).listUnloggedTables(site!)
}

/** Compares each lost service with its successor. A service whose disk was destroyed is its own successor. */
export async function compareHolders(
  world: ComposeWorld,
  record: DrillRecord,
  before: Holders,
  signal: AbortSignal,
): Promise<readonly InventoryItem[]> {
  const { secondRegion, dependencies = [] } = world.topology
  const [serving, definition] = await Promise.all([findServing(world, record), reloadDefinition(world.topology)])
  const namesOf = namesIn(definition)
  const hasLostDisk = ({ service }: Instance): boolean =>
    record.faults.some((fault) => fault.kind === 'disk-loss' && hasTarget(fault, service))
  const moved = [...before].filter(([holder]) => !serving.includes(holder) || hasLostDisk(holder))
  const usersOfVolumes = moved.map(([holder]) => ({
    volumes: definition.outline.services.get(holder.source)!.volumes.filter((mount) => mount.read_only !== true),
    copies: secondRegion?.copies.flatMap(({ service, path }) => (namesOf(holder).includes(service) ? path : [])) ?? [],
  }))
  const items = moved.map(async ([holder, listing], index): Promise<readonly InventoryItem[]> => {
    const { successor, name } = findSuccessor(holder, serving.includes(holder) ? [holder] : serving, namesOf)
    const common = { service: name, holder: holder.service, successor: successor?.service ?? null }
    if (listing === undefined) {
      const isPrimary = dependencies.some((store) => store.isPrimary && store.service === holder.service)
      const isDatabase = secondRegion ? secondRegion.replicated[0] === name : holder.role === 'replica' || isPrimary
      if (!isDatabase && secondRegion === undefined && coordinators.has(holder.product)) return []
      const [path] = (await world.storageOf(holder)).mounts
      const tables = successor ? await listUnloggedTables(world, definition, { name, successor }, signal) : []
      const store: InventoryItem = { ...common, kind: 'store', product: holder.product, path, isDatabase }
      return tables.length === 0 ? [store] : [store, { ...common, kind: 'tables', path: tables.join(',') }]
    }
    const after = successor && (await listFiles(world, successor))
    const own = keepOwnVolumes(listing, usersOfVolumes, usersOfVolumes[index]!)
    const folders = compareFolders(own, after, usersOfVolumes[index]!.copies).map((folder) => ({
      ...common,
      ...folder,
    }))
    if (!listing.isComplete && folders.length === 0) return [{ ...common, kind: 'files', path: '/' }]
    return successor === undefined ? [{ ...common, kind: 'service' }, ...folders] : folders
  })
  return (await Promise.all(items)).flat()
}
