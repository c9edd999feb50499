// Reads the keys of the `set` workload back in every region, and from every member.
import type { BadRows, FinalReads } from '#schema/record/final-reads.ts'
import type { FinalState, FinalStateContext } from '#extensions/stack.ts'
import type { DataSet, Member } from '#schema/topology/data-set.ts'
import { type FinalReadReply, finalReadReply } from '#schema/load/driver.ts'
import type { Region } from '#schema/topology/sites.ts'
import { reasonOf } from '#util/errors.ts'
import { throwIfInterrupted, waitUntil } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { describeStack, readableRegions, readRoles, stackOfWorld } from '#extensions/registry.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { type Service, targetName } from '#schema/topology/service.ts'
import type { Operation } from '#schema/load/operation.ts'
import { listServices } from '#world/registry.ts'
import { keyPrefixOf } from '#util/keys.ts'
import { haveAllMembersExited } from './recovery-wait.ts'

/** The shortest time between the starts of two rounds. */
const intervalMs = 1000
const batchSize = 500
const call = { method: 'POST', path: '/final-read', reply: finalReadReply, timeoutMs: 60_000 } as const
/**
 * The time limit of the final reads in a split brain. It is short, because two primaries never converge, so it is
 * enough that each returns the same keys twice.
 */
const splitWithinMs = 4000

export type KeyContext = Omit<FinalStateContext, 'readKeys' | 'failureOf'>

interface KeySource {
  /** The service that answers POST /final-read in each region. */
  readonly service: string
  readonly port: number
  /** The members with their current roles. Omit them if the stack has no primary. */
  readonly members?: readonly Member[]
}

/** Where keys are read: through a region's driver or, if `member` is set, directly from that member. */
type Place = Readonly<{ region: Region; member?: string }>

interface Side extends Place {
  readonly keys: ReadonlySet<string>
}

interface Reading extends Side, BadRows {
  readonly isStandby: boolean
  readonly isDeferred: boolean
  /** The servers behind the driver, if several accept writes and their keys differ; otherwise empty. */
  readonly diverged: readonly Side[]
}

/** @throws if the keys cannot be read */
async function readKeys(
  world: RunningWorld,
  { service, port }: KeySource,
  place: Place,
  context: KeyContext,
): Promise<Reading> {
  // Skip the probe writes whose outcome is unknown. An outage leaves thousands of them, which are slow to read through
  // an app, and neither their presence nor their absence is an error.
  const writes = context.operations
    .filter(({ probe, outcome }) => !probe || outcome !== 'unknown')
    .map(({ key, id, value }) => ({ key, id, value }))
  // An app with a rate limit is read one key at a time.
  const timeoutMs = call.timeoutMs + (1000 * batchSize) / (world.topology.rateLimit?.maxLoad ?? Infinity)
  const replies: FinalReadReply[] = []
  for (let from = 0; from < writes.length; from += batchSize) {
    throwIfInterrupted(context.signal)
    const prefix = from === 0 ? keyPrefixOf(context.drill) : undefined
    const body = { writes: writes.slice(from, from + batchSize), member: place.member, prefix }
    replies.push(await world.gateway.control(`${service}.${place.region}`, { ...call, port, body, timeoutMs }))
  }
  const listed = replies[0]?.listed
  const rows = listed && [...Map.groupBy(listed, String)]
  const sent = new Set(context.operations.map(({ key }) => key))
  const servers = new Set(replies.flatMap(({ byServer = {} }) => Object.keys(byServer)))
  const keysOf = (server: string) => new Set(replies.flatMap(({ byServer, present }) => byServer?.[server] ?? present))
  return {
    ...place,
    diverged: [...servers].map((member) => ({ region: place.region, member, keys: keysOf(member) })),
    isStandby: replies.some(({ isStandby }) => isStandby),
    isDeferred: replies.some(({ isDeferred }) => isDeferred),
    keys: new Set(replies.flatMap(({ present }) => present)),
    duplicated: rows?.flatMap(([key, copies]) => (copies.length > 1 ? key : [])),
    altered: replies.flatMap(({ altered = [] }) => altered),
    unexpected: rows?.flatMap(([key]) => (sent.has(key) ? [] : key)),
  }
}

/** Compares two readings. A string stands for a failed read, and gives its reason. */
function areEqual(left: Side | string | undefined, right: Side | string | undefined): boolean {
  return typeof left === 'object' && typeof right === 'object' && left.keys.symmetricDifference(right.keys).size === 0
}

const differ = (readings: readonly Reading[]): boolean => readings.some((reading) => !areEqual(reading, readings[0]))

/**
 * The final reads of a split brain. The source of truth is the side that was promoted last or, if no promotion was
 * observed, the one with the most keys.
 */
function splitReads(readings: readonly Side[], { events }: KeyContext): Pick<FinalReads, 'primary' | 'sides'> {
  const promotionIndex = ({ member, region }: Place): number =>
    events.findLastIndex(
      ({ kind, detail }) => kind === 'promoted' && detail?.[member ? 'service' : 'region'] === (member ?? region),
    )
  const [successor] = readings.toSorted(
    (left, right) => promotionIndex(right) - promotionIndex(left) || right.keys.size - left.keys.size,
  )
  const nameOf = (side: Side): string =>
    readings.flatMap((other) => (areEqual(side, other) ? (other.member ?? other.region) : [])).join(' and ')
  return { primary: { keys: successor!.keys }, sides: new Map(readings.map((side) => [nameOf(side), side.keys])) }
}

/** Whether the keys may be those of an old primary: they lack a write that was sent and acked after the last promotion. */
function mayBeSuperseded({ keys }: Reading, { events, operations }: KeyContext): boolean {
  const promotedNs = BigInt(events.findLast(({ kind }) => kind === 'promoted')?.atNs ?? 0)
  return operations.some(
    ({ key, outcome, sentNs }) => outcome === 'ok' && BigInt(sentNs ?? 0) > promotedNs && !keys.has(key),
  )
}

function hasAckedWrites(reading: Reading | string | undefined, { operations }: KeyContext): boolean {
  return (
    typeof reading === 'object' && operations.every(({ key, outcome }) => outcome !== 'ok' || reading.keys.has(key))
  )
}

/**
 * Reads until two consecutive rounds agree, because a member that rejoins may still roll writes back. One round suffices
 * if the only member has every acked write.
 */
async function readUntilStable(
  world: RunningWorld,
  { regions, members, ...source }: Required<KeySource> & { readonly regions: readonly Region[] },
  context: KeyContext,
  withinMs: number,
): Promise<{ readonly stable: readonly Reading[]; readonly errors: readonly string[] }> {
  const places: Place[] = [
    ...regions.map((region) => ({ region })),
    ...members.map(({ site, service: member }) => ({ region: site, member })),
  ]
  const readAll = () => Promise.all(places.map((place) => readKeys(world, source, place, context).catch(reasonOf)))
  let stable: readonly Reading[] = []
  let errors: readonly string[] = []
  await context.progress.step('Final reads', async (note) => {
    let beganMs = performance.now()
    let latest = await readAll()
    const isAlone = world.topology.regions.length === 1 && members.length === 1 && !world.topology.hasNoContainers
    if (isAlone && members[0]!.role === 'primary' && hasAckedWrites(latest[0], context)) {
      stable = latest.filter((reading) => typeof reading === 'object')
      if (!differ(stable) && stable.every(({ diverged }) => diverged.length === 0)) return
    }
    const poll = async (): Promise<readonly string[]> => {
      await world.sleep(Math.max(0, beganMs + intervalMs - performance.now()))
      beganMs = performance.now()
      const previous = latest
      latest = await readAll()
      throwIfInterrupted(context.signal)
      stable = latest.filter((reading, index): reading is Reading => areEqual(reading, previous[index]))
      errors = regions.flatMap((region, index) => {
        const failure = [latest[index], previous[index]].find((reading) => typeof reading === 'string')
        const reason = failure ?? 'the data is still changing'
        return areEqual(latest[index], previous[index]) ? [] : `${region}: ${reason}`
      })
      const writable = stable.filter(({ isStandby }) => !isStandby)
      const isSettled =
        errors.length === 0 && !differ(writable) && writable.every(({ diverged }) => diverged.length === 0)
      return isSettled ? [] : ['waiting for the reads to agree']
    }
    await waitUntil(poll, withinMs, context.signal, note, 0)
  })
  return { stable, errors }
}

/**
 * Reads the keys in every region. Primaries with different keys become the `sides` of a split brain. If regions with at
 * most one primary still differ after `withinMs`, a key counts as present only if every readable region has it.
 * @throws Interrupted
 */
export async function readFinalKeys(
  world: RunningWorld,
  { members: all = [], ...source }: KeySource,
  context: KeyContext,
  withinMs = 30_000,
): Promise<FinalState> {
  const regions = world.topology.regions.filter((region) => !context.lostRegions.includes(region))
  const members = all.filter(({ site }) => regions.includes(site))
  const primaries = members.flatMap((member) => (member.role === 'primary' ? member.service : []))
  const sides = primaries.length > 1 ? new Map(primaries.map((name) => [name, null])) : undefined
  const operations = context.operations.filter(
    ({ kind, sentNs, outcome }) => kind === 'write' && (sentNs !== null || outcome === 'ok'),
  )
  if (operations.length === 0)
    return { finalReads: { primary: { keys: new Set() }, sides, derived: {} }, readFailures: [] }
  const written = { ...context, operations }
  const limitMs = sides ? Math.min(withinMs, splitWithinMs) : withinMs
  const { stable: readings, errors } = await readUntilStable(world, { ...source, regions, members }, written, limitMs)
  const standbys = readings.filter(({ isStandby }) => isStandby)
  const stable = readings.filter(({ isStandby }) => !isStandby)

  const inAny = (kind: keyof BadRows) => [...new Set(readings.flatMap((reading) => reading[kind] ?? []))]
  const wereListed = readings.some(({ duplicated }) => duplicated !== undefined)
  const badRows = {
    altered: inAny('altered'),
    ...(wereListed && { duplicated: inAny('duplicated'), unexpected: inAny('unexpected') }),
  }
  const isDeferred = all.length === 1 && readings.some((reading) => reading.isDeferred)
  const reads: FinalReads = { primary: null, sides, badRows, isDeferred, derived: {} }
  const stateOf = (found: Partial<FinalReads>, reasons = errors): FinalState => ({
    finalReads: { ...reads, ...found },
    // The reader cannot tell whether the store or the testbed failed.
    readFailures: reasons.map((reason) => ({ reason, isSystemAtFault: false })),
  })
  const { direct = [], views = [] } = Object.groupBy(stable, ({ member }) => (member ? 'direct' : 'views'))
  const { cannotBeReset, hasNoContainers } = world.topology
  if (differ(direct)) return stateOf(splitReads(direct, context), [])
  const diverged = views.find((view) => view.diverged.length > 0)?.diverged
  // If no reset follows, report the read as failed. That keeps firedrill from deleting the test data, which would
  // have to be deleted on each of the diverged servers.
  if (diverged !== undefined)
    return stateOf(
      splitReads(diverged, context),
      cannotBeReset ? ['the servers disagree, so none is the source of truth'] : [],
    )
  if (sides && differ(views)) return stateOf(splitReads(views, context))
  if (views.length === 0) return stateOf({})
  if (sides && direct.length < primaries.length && mayBeSuperseded(views[0]!, written))
    return stateOf({}, [`the driver reads only one of ${primaries.join(' and ')}`])

  const keySets = views.map(({ keys }) => keys)
  const keys = keySets.reduce((common, next) => common.intersection(next))
  // Regions and standbys cannot be compared without containers, because a single client reads, and only through
  // the driver.
  if (hasNoContainers) return stateOf({ primary: { keys } })
  const regionalKeys = keySets.reduce((any, next) => any.union(next)).size - keys.size
  const standbyLacks = Object.fromEntries(
    standbys.map((standby) => [standby.member!, [...keys.difference(standby.keys)]]),
  )
  return stateOf({ primary: { keys }, regionalKeys, standbyLacks })
}

export function keyReadersOf(topology: Topology): readonly Service[] {
  return listServices(topology).filter(({ readsKeys }) => readsKeys !== undefined)
}

/** @throws Interrupted, or Error if the stack has no service that reads keys */
export async function readKeysBack(world: RunningWorld, dataSet: DataSet, context: KeyContext): Promise<FinalState> {
  const [reader] = keyReadersOf(dataSet.topology)
  if (reader === undefined) throw new Error('the stack needs either beginDrill or a service with readsKeys')
  const members = describeStack(dataSet.topology).hasPrimary ? (await readRoles(world, dataSet)).members : []
  const withinMs = (await haveAllMembersExited(world, dataSet)) ? 0 : undefined
  const readable = await readableRegions(world, context.lostRegions)
  const lostRegions = world.topology.regions.filter((region) => !readable.includes(region))
  const source = { service: reader.service, port: dataSet.controlPort, members }
  return readFinalKeys(world, source, { ...context, lostRegions }, withinMs)
}

/** Returns the keys of the writes that any of the regions has. @throws Error if one of them cannot read */
export async function findWrites(
  world: RunningWorld,
  dataSet: DataSet,
  regions: readonly Region[],
  writes: readonly Operation[],
): Promise<readonly string[]> {
  const stack = stackOfWorld(world)
  if (stack.findWrites !== undefined) return stack.findWrites(world, dataSet, regions, writes)
  let readers = regions.flatMap((region) => keyReadersOf(dataSet.topology).filter(({ site }) => site === region))
  if (readers[0] === undefined) throw new Error('no service in these regions reads keys')
  // A load client reads through the driver, which is not limited to its own region.
  if (readers[0].kind === 'client') readers = [readers[0]]
  const request = { ...call, port: dataSet.controlPort, body: { writes: writes.map(({ key, id }) => ({ key, id })) } }
  const replies = await Promise.all(readers.map((reader) => world.gateway.control(targetName(reader), request)))
  return replies.flatMap(({ present }) => present)
}
