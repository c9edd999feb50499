// Reads the keys of the `set` workload back in every region, and from every member.
import type { FinalReads } from '#protocol/final-reads.ts'
import { checkAllStoresRead } from '#harness/measure/verdict/checks.ts'
import type { FinalState, FinalStateContext } from '#harness/stack.ts'
import type { DataSet, Member } from '#protocol/data-set.ts'
import { divergedPrimaries, finalReadReply } from '#protocol/driver.ts'
import type { Check } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import { reasonOf } from '#runtime/errors.ts'
import { throwIfInterrupted, waitUntil } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { describeStack, readRoles, stackOf } from '#harness/registry.ts'
import type { Topology } from '#protocol/topology.ts'
import { type Service, targetName } from '#protocol/service.ts'
import type { Operation } from '#protocol/operation.ts'
import { listServices } from '#world/registry.ts'

const intervalMs = 1000
const batchSize = 500
const call = { method: 'POST', path: '/final-read', reply: finalReadReply, timeoutMs: 60_000 } as const
/** Two primaries do not converge, so their reads only need to be stable. */
const splitWithinMs = 4000

export type KeyContext = Omit<FinalStateContext, 'readKeys' | 'failureOf' | 'isInterrupted'>

interface KeySource {
  /** The service that answers POST /final-read in each region. */
  readonly service: string
  readonly port: number
  /** The members with their current roles. Omit them if the stack has no primary. */
  readonly members?: readonly Member[]
}

/** A region's view through its driver, or one of its members. */
type Place = Readonly<{ region: Region; member?: string }>
type Reading = Place & NonNullable<FinalReads['badRows']> & Readonly<{ keys: ReadonlySet<string>; isStandby: boolean }>

/** @throws if the place is unreadable */
async function readKeys(
  world: RunningWorld,
  { service, port }: KeySource,
  place: Place,
  context: KeyContext,
): Promise<Reading> {
  // An outage leaves thousands of unknown probe writes, which are slow to read through an app and may be present or absent.
  const writes = context.operations
    .filter(({ probe, outcome }) => !probe || outcome !== 'unknown')
    .map(({ key, id, value }) => ({ key, id, value }))
  // An external app is read one key at a time, within its rate limit.
  const timeoutMs = call.timeoutMs + (1000 * batchSize) / (world.topology.external?.maxLoad ?? Infinity)
  const replies = []
  for (let from = 0; from < writes.length; from += batchSize) {
    throwIfInterrupted(context.signal)
    const prefix = from === 0 ? `${context.drill}-` : undefined
    const body = { writes: writes.slice(from, from + batchSize), member: place.member, prefix }
    replies.push(await world.gateway.control(`${service}.${place.region}`, { ...call, port, body, timeoutMs }))
  }
  const rows = Map.groupBy(replies[0]?.listed ?? [], String)
  const sent = new Set(context.operations.map(({ key }) => key))
  return {
    ...place,
    isStandby: replies.some(({ isStandby }) => isStandby),
    keys: new Set(replies.flatMap(({ present }) => present)),
    duplicated: [...rows].flatMap(([key, copies]) => (copies.length > 1 ? key : [])),
    altered: replies.flatMap(({ altered = [] }) => altered),
    unexpected: [...rows.keys()].filter((key) => !sent.has(key)),
  }
}

/** A string is the reason why a read failed. */
function areEqual(left: Reading | string | undefined, right: Reading | string | undefined): boolean {
  return typeof left === 'object' && typeof right === 'object' && left.keys.symmetricDifference(right.keys).size === 0
}

const differ = (readings: readonly Reading[]): boolean => readings.some((reading) => !areEqual(reading, readings[0]))

/** The source of truth is the side that was promoted last or, if no promotion was observed, the one with the most keys. */
function splitReads(readings: readonly Reading[], { events }: KeyContext): Pick<FinalReads, 'primary' | 'sides'> {
  const promotionIndex = ({ member, region }: Place): number =>
    events.findLastIndex(
      ({ kind, detail }) => kind === 'promoted' && detail?.[member ? 'service' : 'region'] === (member ?? region),
    )
  const [successor] = readings.toSorted(
    (left, right) => promotionIndex(right) - promotionIndex(left) || right.keys.size - left.keys.size,
  )
  const nameOf = (side: Reading): string =>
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

/** A lagging standby lacks only the latest writes. One with a gap would lose data in the next failover. */
function checkStandbys(standbys: readonly Reading[], kept: ReadonlySet<string>, { operations }: KeyContext): Check[] {
  const acks = operations.filter(({ key, outcome }) => outcome === 'ok' && kept.has(key))
  const problems = standbys.flatMap(({ member, keys }) => {
    const newestNs = acks
      .filter(({ key }) => keys.has(key))
      .reduce((latest, { sentNs }) => Math.max(latest, Number(sentNs)), 0)
    const { length } = acks.filter(({ key, doneNs }) => !keys.has(key) && Number(doneNs) < newestNs)
    return length === 0 ? [] : `${member} lacks ${length} acked writes although it has later ones`
  })
  return problems.length === 0
    ? []
    : [{ name: 'standbys complete', kind: 'safety', status: 'fail', reason: problems.join('; ') }]
}

/** Reads until two consecutive rounds agree, because a member that rejoins may still roll writes back. */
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
    let latest = await readAll()
    const poll = async (): Promise<readonly string[]> => {
      await world.sleep(intervalMs)
      const previous = latest
      latest = await readAll()
      throwIfInterrupted(context.signal)
      stable = latest.filter((reading, index): reading is Reading => areEqual(reading, previous[index]))
      errors = regions.flatMap((region, index) => {
        const failure = [latest[index], previous[index]].find((reading) => typeof reading === 'string')
        const reason = failure ?? 'the data is still changing'
        return areEqual(latest[index], previous[index]) ? [] : `${region}: ${reason}`
      })
      return errors.length > 0 || differ(stable.filter(({ isStandby }) => !isStandby))
        ? ['waiting for the reads to agree']
        : []
    }
    await waitUntil(poll, withinMs, context.signal, note, 0)
  })
  return { stable, errors }
}

/**
 * Primaries with different keys become the `sides` of a split brain. If regions with at most one primary still differ
 * after `withinMs`, a key counts as present only if every readable region has it.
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
  const checkRead = (reasons: readonly string[]): Check =>
    checkAllStoresRead(
      reasons.map((reason) => ({ reason, isExcused: true })),
      false,
    )
  if (operations.length === 0)
    return { finalReads: { primary: { keys: new Set() }, sides, derived: {} }, checks: [checkRead([])] }
  const written = { ...context, operations }
  const limitMs = sides ? Math.min(withinMs, splitWithinMs) : withinMs
  const { stable: readings, errors } = await readUntilStable(world, { ...source, regions, members }, written, limitMs)
  const { standbys = [], stable = [] } = Object.groupBy(readings, ({ isStandby }) =>
    isStandby ? 'standbys' : 'stable',
  )

  const inAny = (kind: keyof NonNullable<FinalReads['badRows']>) => [
    ...new Set(readings.flatMap((reading) => reading[kind])),
  ]
  const badRows = { duplicated: inAny('duplicated'), altered: inAny('altered'), unexpected: inAny('unexpected') }
  const reads: FinalReads = { primary: null, sides, badRows, derived: {} }
  const { direct = [], views = [] } = Object.groupBy(stable, ({ member }) => (member ? 'direct' : 'views'))
  if (differ(direct)) return { finalReads: { ...reads, ...splitReads(direct, context) }, checks: [checkRead([])] }
  const read = checkRead(errors)
  if (sides && differ(views)) return { finalReads: { ...reads, ...splitReads(views, context) }, checks: [read] }
  if (world.topology.external && errors.some((error) => error.includes(divergedPrimaries))) {
    const reason = `split brain: several servers ${divergedPrimaries}`
    return { finalReads: reads, checks: [read, { name: 'servers agree', kind: 'safety', status: 'fail', reason }] }
  }
  if (views.length === 0) return { finalReads: reads, checks: [read] }
  if (sides && direct.length < primaries.length && mayBeSuperseded(views[0]!, written))
    return { finalReads: reads, checks: [checkRead([`the driver reads only one of ${primaries.join(' and ')}`])] }

  const keySets = views.map(({ keys }) => keys)
  const keys = keySets.reduce((common, next) => common.intersection(next))
  const differing = keySets.reduce((any, next) => any.union(next)).size - keys.size
  const agree: Check = {
    name: 'regions agree',
    kind: 'safety',
    status: differing > 0 ? 'fail' : read.status,
    reason: `${differing} keys are visible in some regions only`,
  }
  const lags = standbys.map((standby) => [standby.member!, keys.difference(standby.keys).size] as const)
  const behind = Object.fromEntries(lags.filter(([, count]) => count > 0))
  return {
    finalReads: { ...reads, primary: { keys }, behind },
    checks: world.topology.external ? [read] : [read, agree, ...checkStandbys(standbys, keys, written)],
  }
}

export function keyReadersOf(topology: Topology): readonly Service[] {
  return listServices(topology).filter(({ readsKeys }) => readsKeys !== undefined)
}

/** @throws Interrupted, or Error if the stack has no service that reads keys */
export async function readKeysBack(world: RunningWorld, dataSet: DataSet, context: KeyContext): Promise<FinalState> {
  const [reader] = keyReadersOf(dataSet.topology)
  if (reader === undefined) throw new Error('the stack needs either beginDrill or a service with readsKeys')
  const members = describeStack(dataSet.topology).hasPrimary ? (await readRoles(world, dataSet)).members : []
  return readFinalKeys(world, { service: reader.service, port: dataSet.controlPort, members }, context)
}

/** Returns the keys of the writes that any of the regions has. @throws Error if one of them cannot read */
export async function findWrites(
  world: RunningWorld,
  dataSet: DataSet,
  regions: readonly Region[],
  writes: readonly Operation[],
): Promise<readonly string[]> {
  const stack = stackOf(world.topology)
  if (stack.findWrites !== undefined) return stack.findWrites(world, dataSet, regions, writes)
  let readers = regions.flatMap((region) => keyReadersOf(dataSet.topology).filter(({ site }) => site === region))
  if (readers[0] === undefined) throw new Error('no service in these regions reads keys')
  // A load client reads through the driver, which is not limited to its own region.
  if (readers[0].kind === 'client') readers = [readers[0]]
  const request = { ...call, port: dataSet.controlPort, body: { writes: writes.map(({ key, id }) => ({ key, id })) } }
  const replies = await Promise.all(readers.map((reader) => world.gateway.control(targetName(reader), request)))
  return replies.flatMap(({ present }) => present)
}
