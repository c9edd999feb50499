// Emulates the failover of a managed store with one server (contributing/fault-injection.md#emulated-database-failover).
import { randomInt } from 'node:crypto'
import { z } from 'zod'
import { countClosed, type Fault, FaultUnproven } from '#stacks/plugin.ts'
import { type FailoverMode, failoverModes } from '#schema/faults/database-failover.ts'
import { servicesTarget } from '#schema/faults/faults.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { durationWithin, formatCount, formatMs } from '#schema/values.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { retryUntilSuccess } from '#util/wait.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import type { ComposeWorld } from '../health.ts'
import { internetAccessOf } from '../permissions.ts'
import { type ComposeTopology, failoverOf, type ManagedStore } from '../topology.ts'
import {
  administer,
  expectState,
  loseVolatileState,
  otherPods,
  probe,
  readAppSockets,
  readDemotionDoubts,
  runInPods,
  storeOf,
  storePod,
} from './control.ts'
import { type InDoubt, putCommitsInDoubt } from './in-doubt.ts'
import { closeConnections, controlLoad, findDnsCaches, keepConnectionsBusy, useIdleConnections } from './pool.ts'
import { factsOf } from './roles.ts'
import {
  type AppSocket,
  countSpare,
  findDiscarding,
  findPooled,
  type OwnedSocket,
  parseSockets,
  type PoolSurvey,
  stateAfterFailover,
} from './sockets.ts'
import { findUnreachedStore } from './unreached-store.ts'

const options = {
  mode: z.enum(failoverModes).default('reset').describe('The fate of the connections that were open before.'),
  downtime: durationWithin(z.number().min(2000, 'expected at least 2s').max(120_000, 'expected at most 2m'))
    .prefault('5s')
    .describe('The time until new connections work. The step ends then.'),
}
/** The kernel sets `mark` on the connections that it admits. */
const detail = z.object({
  mode: options.mode,
  downtime: z.number(),
  pooled: z.array(z.object({ service: z.string(), inode: z.string() })),
  used: z.number(),
  isReplica: z.boolean(),
  mark: z.string(),
})

/** The state of a connection from before the fault, and that of a new one during the downtime. */
const expectedStates = {
  reset: { old: 'closed', whileDown: 'closed' },
  silent: { old: 'silent', whileDown: 'silent' },
  'new-address': { old: 'silent', whileDown: 'silent' },
  restart: { old: 'closed', whileDown: 'read-only' },
  'in-place': { old: 'read-only', whileDown: 'read-only' },
} as const
/** A mode, except that `read-only` follows the database's own kind of demotion. */
type Sequence = keyof typeof expectedStates
/** A demotion needs neither, because the server closes its own sessions. */
const kernelNeeds = {
  reset: 'close-connections',
  'new-address': 'edit-packets',
  silent: null,
  'read-only': null,
} as const
const proofMs = 5000
/** A connection that lasts this long belongs to a pool, not to one slow request. */
const pooledAfterMs = 1000
/** So few do not fill a server, and are not worth a probe. */
const fewConnections = 20

interface Cut {
  /** The start of the downtime. */
  readonly atNs: bigint
  readonly inDoubt: InDoubt
  readonly spare: number | undefined
  readonly survivors: number
  /** The most connections of the apps that have left room for another. */
  tolerated: number
}

interface Downtime {
  readonly entry: LedgerEntry
  readonly downUntilNs: bigint
  readonly backNs: bigint
  readonly oldSockets: readonly AppSocket[]
  readonly emptiedTables: string[]
}

/** Evidence for the drill's record. A heal does not depend on it. */
const downtimes: Downtime[] = []
/** By the fault's mark. */
const cuts = new Map<string, Cut>()

/** `inject` begins the downtime. `prove` waits for its end and reopens the database, so that it can test both stages. */
export const databaseFailover: Fault<ComposeTopology, typeof options> = {
  kind: 'database-failover',
  summary: 'emulate the failover of a managed database: after a downtime, only new connections work',
  target: servicesTarget(null, '"primary"').default('primary').describe("One of the topology's `dependencies`."),
  options,
  // A game day offers the built-in cases instead.
  offers: () => ({}),
  examples: [{ target: 'primary', mode: 'silent' }],
  missingSetting: ({ dependencies }) =>
    dependencies === undefined ? 'a dependency, such as dependencies: { cache: { port: 6379 } }' : null,
  claims: () => ['broken:database'],
  affectedRegions: ({ dependencies = [] }, target) =>
    dependencies.filter((store) => targetName(store) === target).map(({ site }) => site),
  sparesProcesses: true,
  traits: { returnsBeforeHeal: true },
  validate(topology, { target, downtime, for: durationMs = Infinity }) {
    const { dependencies: stores, driver, apps = [], bypassed = [] } = topology
    if (stores === undefined) return []
    const names = stores.map(targetName)
    if (!names.includes(target))
      return [{ key: 'target', expected: `expected a dependency (${names.join(', ')})`, found: target }]
    const store = storeOf(topology, { target })
    if (store.unobserved.length > 0) {
      const expected = "expected every service in a region, and not in the database's network namespace"
      return [{ key: 'kind', expected, found: `${store.unobserved.join(', ')}, whose connections cannot be tested` }]
    }
    // It may be a proxy for a real database, whose tables must not be emptied.
    if (internetAccessOf(topology.allow, store.service) === 'always')
      return [{ key: 'target', expected: 'expected a store without internet access during drills', found: target }]
    if (
      stores.some(({ product }) => product === driver) &&
      apps.length > 0 &&
      apps.every((app) => bypassed.includes(app))
    )
      return [{ key: 'kind', expected: 'expected a workload with requests to the app', found: "the database's URL" }]
    if (durationMs >= downtime + proofMs) return []
    const expected = `expected at least ${formatMs(proofMs)} more than the downtime`
    return [{ key: 'for', expected, found: formatMs(durationMs) }]
  },
  kernelNeeds: (_, { mode }) => kernelNeeds[mode],
  async prepare(world, spec) {
    const store = storeOf(world.topology, spec)
    if (spec.mode === 'read-only') await administer(world, store, 'check')
    // Under load, the copy could slow the app before the fault. `survey` reports an error, which then ends only this case.
    if (sequenceOf(store, spec.mode) === 'restart') await administer(world, store, 'startStandby').catch(() => {})
  },
  findUnreachedTarget: findUnreachedStore,
  findDnsCaches: async (world, spec) =>
    spec.mode === 'new-address' ? findDnsCaches(world, storeOf(world.topology, spec)) : [],
  closeConnections: (world, fault) => closeConnections(world, storeOf(world.topology, fault)),
  async survey(world, spec) {
    const store = storeOf(world.topology, spec)
    const sequence = sequenceOf(store, spec.mode)
    if (spec.mode === 'read-only') await administer(world, store, 'check')
    // Copying takes time, which must not count against the fault's duration. No app reaches the standby yet.
    if (sequence === 'restart') await administer(world, store, 'startStandby')
    const first = await readEstablished(world, store)
    // The compose file does not always show that a server is a replica.
    const isReadOnly = (await probe(world, store, 'canary')).state === 'read-only'
    const isReplica = store.replicaOf !== undefined || (isReadOnly && spec.mode !== 'read-only')
    await expectState(world, store, 'canary', ...servingStates({ isReplica }))
    // A cut that closes the connections must meet an idle one, if there is a pool.
    if (closesConnections(sequence) && first.length > 0 && world.topology.driver !== 'check')
      await world.sleep(pooledAfterMs)
    const pool = findPooled(first, await readEstablished(world, store))
    return { ...pool, isReplica, mark: String(randomInt(1, 2 ** 31)) }
  },
  async inject(world, entry) {
    const store = storeOf(world.topology, entry)
    const { mode, mark, pooled, downtime, isReplica } = detail.parse(entry.detail)
    const isMultiplexed = failoverOf(store)?.isMultiplexed === true
    const sequence = sequenceOf(store, mode)
    const keepsIdle = closesConnections(sequence) && pooled.length > (isMultiplexed ? 1 : 0)
    // A pool that often replaces its connections may not have been recognized.
    const pausesLoad = closesConnections(sequence) && !store.isOptional && (keepsIdle || !isMultiplexed)
    if (expectedStates[sequence].old === 'silent' && world.topology.driver === 'check')
      await keepConnectionsBusy(world, store)
    const inDoubt = await putCommitsInDoubt(world, store, { mode, mark, downtime, keepsIdle, isReplica })
    const beganNs = inDoubt.firstNs ?? (await world.wan.clockNs())
    if (pausesLoad) await controlLoad(world, 'pause', { hanging: inDoubt.mutedPorts.length })
    const ports = keepsIdle && pausesLoad ? await readIntactPorts(world, store, inDoubt) : []
    let spare: number | undefined
    let survivors = 0
    const { firstNs, lastNs } = await world.wan.time(async () => {
      const closed = await cutConnections(world, store, sequence, mark)
      survivors = countClosed(closed).survivors
      if (ports.length > 0) spare = countSpare(parseSockets(closed), ports)
    })
    if (pausesLoad) await controlLoad(world, 'resume')
    const atNs = mode === 'read-only' ? lastNs : firstNs
    cuts.set(mark, { atNs, inDoubt, spare, survivors, tolerated: Math.max(pooled.length, fewConnections) })
    return { firstNs: beganNs, lastNs }
  },
  async prove(world, entry) {
    const store = storeOf(world.topology, entry)
    const { mode, mark, downtime, isReplica } = detail.parse(entry.detail)
    const cut = cuts.get(mark)!
    const sequence = sequenceOf(store, mode)
    const [broken, during] = await Promise.all([readEstablished(world, store), proveDowntime(world, store, sequence)])
    if (!store.isOptional) useIdleConnections(world, store, broken)
    // After a demotion in place, the old sessions still use those tables.
    const emptiedTables = sequence === 'in-place' || isReplica ? [] : await loseVolatileState(world, store)
    await world.sleep(Math.max(0, downtime - (await elapsedMs(world, cut.atNs))))
    // Probes would overlap the load's requests, which can make a pool replace a connection that it would have kept.
    if (mode === 'read-only') await controlLoad(world, 'suspend-probes')
    if (!(await hasRules(world, store))) throw new FaultUnproven('the fault was healed during its downtime')
    const oldSockets = mode === 'read-only' ? await readEstablished(world, store) : broken
    const { firstNs, lastNs } = await reopen(world, entry)
    const proofs = [
      expectState(world, store, 'old', mode === 'read-only' ? 'read-only' : expectedStates[mode].old),
      expectReachable(world, entry),
    ]
    if (mode === 'new-address') proofs.push(expectState(world, store, 'old-address', 'silent'))
    const after = await Promise.all(proofs)
    downtimes.push({ entry, downUntilNs: firstNs, backNs: lastNs, oldSockets, emptiedTables })
    const before = `${formatCount(cut.inDoubt.commits, 'commit')} put in doubt`
    return `${before}; during the downtime, ${during.join(' and ')}; after it, ${after.join(' and ')}`
  },
  async observe(world, entry, stage) {
    const store = storeOf(world.topology, entry)
    const { mode, mark, pooled, used } = detail.parse(entry.detail)
    const downtime = downtimes.find((own) => own.entry === entry)
    if (downtime === undefined || stage === 'ended') return {}
    const { downUntilNs, backNs, oldSockets, emptiedTables } = downtime
    const { inDoubt, spare, survivors } = cuts.get(mark)!
    if (stage === 'proven')
      return {
        mode,
        store: factsOf(world.topology.dependencies!, store),
        databaseDownUntilNs: `${downUntilNs}`,
        availableNs: `${backNs}`,
        commitsInDoubt: inDoubt.commits,
        transactionsCut: inDoubt.transactions,
        commitGateError: inDoubt.problem,
        survivingConnections: survivors || undefined,
        emptiedTables,
        isMultiplexed: failoverOf(store)?.isMultiplexed,
        demotedConnections: mode === 'read-only' ? oldSockets.length : undefined,
        pool: { open: pooled.length, used, spare },
      }
    return sequenceOf(store, mode) === 'in-place' ? { demotionDoubts: await readDemotionDoubts(world, store) } : {}
  },
  probeEnded: async (world, entry) =>
    (await hasRules(world, storeOf(world.topology, entry))) ? null : "the rules in the database's pod are gone",
  async heal(world, entry) {
    const store = storeOf(world.topology, entry)
    await runInPods(world, await changedPods(world, entry), 'heal')
    const { mode, mark } = detail.parse(entry.detail)
    if (mode === 'read-only') await restoreWrites(world, store, mark)
    // Needed only if the load client died while it held commits. `isHealed` notices if they still wait.
    else await administer(world, store, 'release').catch(() => {})
  },
  async isHealed(world, entry) {
    if ((await runInPods(world, await changedPods(world, entry), 'changes')) !== '') return null
    return `no rule is left, and ${await expectReachable(world, entry)}`
  },
}

/** @param fault a verified failover of this process */
export async function surveyAfterFailover(
  world: ComposeWorld,
  fault: Pick<FaultRecord, 'availableNs'>,
): Promise<PoolSurvey> {
  const { entry, backNs, oldSockets } = downtimes.find((own) => `${own.backNs}` === fault.availableNs)!
  const { mode, mark, pooled } = detail.parse(entry.detail)
  const store = storeOf(world.topology, entry)
  const current = await readAppSockets(world, store)
  const backMsAgo = await elapsedMs(world, backNs)
  const sockets = current.flatMap((socket) => {
    const state = stateAfterFailover(socket, mode, oldSockets, backMsAgo)
    return state === null ? [] : { ...socket, store: store.service, state }
  })
  const isServerFull = await hasFilledServer(world, store, cuts.get(mark)!, current)
  return { sockets, discardedBy: findDiscarding(pooled, current), isServerFull: isServerFull || undefined }
}

function servingStates({ isReplica }: { readonly isReplica: boolean }): readonly ('writable' | 'read-only')[] {
  return isReplica ? ['read-only', 'writable'] : ['writable']
}

/** A server that the apps have filled with connections is reachable too. */
function expectReachable(world: ComposeWorld, entry: LedgerEntry): Promise<string> {
  const states = servingStates(detail.parse(entry.detail))
  return expectState(world, storeOf(world.topology, entry), 'new', ...states, 'over the limit')
}

function sequenceOf(store: ManagedStore, mode: FailoverMode): Sequence {
  return mode === 'read-only' ? failoverOf(store)!.demotion : mode
}

function closesConnections(sequence: Sequence): boolean {
  return expectedStates[sequence].old === 'closed'
}

/** Begins the downtime. Returns the kernel's list of the connections that it closed. */
async function cutConnections(world: ComposeWorld, store: ManagedStore, sequence: Sequence, mark: string) {
  const runInPod = (...argv: string[]): Promise<string> => runInPods(world, [storePod(store)], ...argv)
  if (sequence === 'in-place') {
    await runInPod('fail', 'read-only', mark)
    await administer(world, store, 'demote')
    return ''
  }
  const closed = sequence === 'restart' ? await runInPod('divert') : await runInPod('fail', sequence, mark)
  // The sessions of a lost server keep neither locks nor connection slots. In a restart, the apps receive its last error.
  await administer(world, store, 'disconnect')
  // A connection that was still logging in had no session yet.
  if (sequence === 'restart') await runInPod('fail', 'reset', mark)
  return closed
}

/** Returns the evidence. @throws FaultUnproven */
async function proveDowntime(world: ComposeWorld, store: ManagedStore, sequence: Sequence): Promise<readonly string[]> {
  const { old, whileDown } = expectedStates[sequence]
  const ofOld = expectState(world, store, 'old', old)
  // This connection replaces the canary, and must still be read-only after the downtime.
  if (whileDown === 'read-only') return [await ofOld, await expectState(world, store, 'canary', whileDown)]
  return Promise.all([ofOld, expectState(world, store, 'new', whileDown)])
}

/** Ends the downtime. Returns the interval in which new connections began to work. */
async function reopen(world: ComposeWorld, entry: LedgerEntry) {
  const store = storeOf(world.topology, entry)
  const { mode, mark } = detail.parse(entry.detail)
  if (sequenceOf(store, mode) === 'in-place') return world.wan.time(() => administer(world, store, 'promote'))
  if (mode === 'new-address') await runInPods(world, await otherPods(world, store), 'move', store.service)
  return world.wan.time(() => runInPods(world, [storePod(store)], 'reopen', mode, mark))
}

async function isFull(world: ComposeWorld, store: ManagedStore): Promise<boolean> {
  return (await probe(world, store, 'new')).state === 'over the limit'
}

/** Probes rarely, because MySQL logs each probe as an error. */
async function hasFilledServer(world: ComposeWorld, store: ManagedStore, cut: Cut, sockets: readonly AppSocket[]) {
  const count = sockets.filter(({ isEstablished }) => isEstablished).length
  if (count <= cut.tolerated) return false
  if (await isFull(world, store)) return true
  cut.tolerated = count
  return false
}

/** If the apps have left no connection for the administrator, they are locked out meanwhile. */
async function restoreWrites(world: ComposeWorld, store: ManagedStore, mark: string): Promise<void> {
  if (!(await isFull(world, store))) return administer(world, store, 'restore')
  try {
    await runInPods(world, [storePod(store)], 'fail', 'reset', mark)
    await retryUntilSuccess(() => administer(world, store, 'restore'), proofMs)
  } finally {
    await runInPods(world, [storePod(store)], 'heal')
  }
}

async function readIntactPorts(world: ComposeWorld, store: ManagedStore, { mutedPorts }: InDoubt): Promise<number[]> {
  const ports = (await readEstablished(world, store)).map(({ localPort }) => localPort)
  return ports.filter((port) => !mutedPorts.includes(port))
}

async function changedPods(world: ComposeWorld, entry: LedgerEntry): Promise<readonly Target[]> {
  const store = storeOf(world.topology, entry)
  const others = detail.parse(entry.detail).mode === 'new-address' ? await otherPods(world, store) : []
  return [storePod(store), ...others]
}

async function hasRules(world: ComposeWorld, store: ManagedStore): Promise<boolean> {
  return (await runInPods(world, [storePod(store)], 'changes')) !== ''
}

async function readEstablished(world: ComposeWorld, store: ManagedStore): Promise<readonly OwnedSocket[]> {
  return (await readAppSockets(world, store)).filter(({ isEstablished }) => isEstablished)
}

async function elapsedMs(world: ComposeWorld, sinceNs: bigint): Promise<number> {
  return Number((await world.wan.clockNs()) - sinceNs) / 1e6
}
