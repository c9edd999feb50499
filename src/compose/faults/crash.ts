// `container-kill` in a compose stack. The kill can be timed to hit queued and running jobs, and the heal lasts until a
// dependency or a worker is really back (contributing/fault-injection.md#crashes). The loss of a region can be timed in
// the same way.
import { z } from 'zod'
import { awaitRequest, countMessages } from '#chaos/proof/restarts.ts'
import { countClosed } from '#chaos/proof/pod-sockets.ts'
import type { Fault, FaultStep } from '#chaos/fault.ts'
import { genericContainerKill as kill, genericPartition, genericPowerLoss } from '#chaos/library.ts'
import { inspectContainers } from '#chaos/proof/containers.ts'
import { podsOf, removeTable, runInEach, tableOf } from '#chaos/proof/pod-rules.ts'
import { servicesOf } from '#chaos/proof/targets.ts'
import { thaw } from '#chaos/proof/pausing.ts'
import { noClaims } from '#schema/faults/claims.ts'
import { crashEvidence, type Durability, type LossySetting } from '#schema/faults/crash.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import { includesTarget, type Service } from '#schema/topology/service.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { pollFor } from '#util/wait.ts'
import { administer, probe, readDurability } from '../store-admin.ts'
import { controlLoad } from './load-control.ts'
import { factsOf } from '../load/dependency-roles.ts'
import { advanceToEffect } from './effect-message.ts'
import type { ComposeWorld } from '../health.ts'
import { MessageGate, outgoingMessage, silence } from './message-gate.ts'
import { internetAccessOf } from '../load/permissions.ts'
import { withOutsideCut } from './outside-cut.ts'
import { type ComposeTopology, hasRelay, type ManagedStore, serviceOf } from '../topology.ts'
import { findWorkers } from '../search/workers.ts'

/**
 * How long the workers are paused: enough to queue about a hundred jobs, and less than the common heartbeats and
 * timeouts.
 */
const pauseMs = 2000
/** A worker may poll for its jobs only every few seconds. */
const fetchWithinMs = 10_000
/** The time from a worker's first message until it has begun its jobs. */
const fetchMs = 200
/**
 * The number of messages that a worker may send before its further ones are dropped. It is enough to fetch jobs and
 * begin them, even if the queue is in the database.
 */
const messagesBeforeStall = 7
/**
 * The time limit of the search for the message with which a worker produces a job's effect, such as its COMMIT. Testing
 * one kind of message takes 1 to 2 s, so at least 30 kinds can be tested.
 */
const stepWithinMs = 60_000
/** The longest time from the release of a worker's message until its effect is visible. */
const settleMs = 1200
/** `runFreely` needs more than one round, because the first new effect may be that of an older job. */
const freeRounds = 2
const freeRoundMs = 500
/** The time to refill the queue: enough for about 50 jobs, and less than the common timeouts. */
const refillMs = 800
const returnWithinMs = 120_000
const pollMs = 100
const memcachedPort = 11_211
/** Common data folders, for a server that cannot report its own. */
const dataFolders = /^\/(var\/lib|data|bitnami)(\/|$)/

const detail = z.object({
  /** The signal that was sent. Absent if a person has killed the container. */
  signal: z.string().optional(),
  /** The addresses of each paused worker's brokers. */
  workers: z.record(z.string(), z.array(z.string())).default({}),
  crash: crashEvidence.shape.crash,
})

/**
 * The evidence of each kill, by ledger entry. It exists only in the process that injected the fault, so a heal by any
 * other process does not wait for the targets to return.
 */
const evidence = new WeakMap<
  LedgerEntry,
  Pick<FaultRecord, 'crash' | 'backlog' | 'backlogFromNs' | 'survivingConnections'>
>()

function killedStore(topology: ComposeTopology, target: string): ManagedStore | undefined {
  const [only, ...others] = servicesOf(topology, target)
  return others.length > 0 ? undefined : topology.dependencies?.find(({ service }) => service === only?.service)
}

function pausedBy({ instances }: ComposeTopology, entry: LedgerEntry): readonly Service[] {
  const { workers } = detail.parse(entry.detail)
  return instances.filter(({ service }) => service in workers).map(serviceOf)
}

/** @param mounts the text of /proc/mounts */
export function findTmpfs(mounts: string, dataFolder: string | undefined): LossySetting | undefined {
  const all = mounts.split('\n').map((line) => {
    const [, path = '', type] = line.split(' ')
    return { path, isTmpfs: type === 'tmpfs' }
  })
  const mount =
    dataFolder === undefined
      ? all.find(({ path, isTmpfs }) => isTmpfs && dataFolders.test(path))
      : all.findLast(({ path }) => `${dataFolder}/`.startsWith(`${path}/`) && path !== '')
  if (!mount?.isTmpfs) return undefined
  return {
    setting: `a tmpfs at ${mount.path}`,
    consequence: 'loses all of its files when its container stops',
    remedy: `Mount a volume at ${mount.path}.`,
    losesEverything: true,
  }
}

/** Reads the settings with which a store can lose data in a crash. If the server does not answer, it reports none. */
async function surveyStore(world: ComposeWorld, store: ManagedStore): Promise<FaultRecord['crash']> {
  const [stated, mounts] = await Promise.all([
    readDurability(world, store).catch((): Durability => ({ lossySettings: [] })),
    world.exec(store, ['cat', '/proc/mounts']).catch(() => ({ stdout: '' })),
  ])
  const tmpfs = findTmpfs(mounts.stdout, stated.dataFolder)
  return { lossySettings: [...stated.lossySettings, tmpfs ?? []].flat(), isCache: stated.isCache }
}

/** Returns the workers among the targets, or else all workers. */
async function surveyWorkers(world: ComposeWorld, target?: string): Promise<z.infer<typeof detail>['workers']> {
  const workers = await findWorkers(world)
  const targets = target === undefined ? [] : servicesOf(world.topology, target)
  const killed = workers.filter((worker) => includesTarget(targets, worker))
  const facts = await inspectContainers(world, killed.length > 0 ? killed : workers)
  const running = facts.filter(({ state }) => state === 'running')
  const paused = workers.filter((worker) => includesTarget(running, worker))
  return Object.fromEntries(paused.map(({ service, brokers }) => [service, [...brokers]]))
}

/**
 * Lets a worker send a few messages, and drops all later ones. A fast worker would otherwise finish its backlog before
 * Docker has killed anything.
 */
async function stall(world: ComposeWorld, entry: LedgerEntry, worker: Service): Promise<void> {
  const brokers = detail.parse(entry.detail).workers[worker.service]!
  const exception = brokers.length === 0 ? '' : `ip daddr != { ${brokers.join()} }`
  const rule = `${exception} ${outgoingMessage} limit rate over 1/day burst ${messagesBeforeStall} packets drop`
  await runInEach(world, podsOf([worker]), `nft 'add rule ${tableOf(entry)} output ${rule}'`)
}

/** Resolves once the workers have begun to work off a backlog. Returns the time at which they were resumed. */
async function buildBacklog(
  world: ComposeWorld,
  entry: LedgerEntry,
  workers: readonly Service[],
  gate: MessageGate | undefined,
): Promise<bigint> {
  await world.pause(workers)
  const queueing = Promise.all([controlLoad(world, 'burst'), world.sleep(pauseMs)])
  await Promise.all([countMessages(world, entry, workers), world.sleep(pauseMs / 2)])
  await (gate?.close() ?? Promise.all(workers.map((worker) => stall(world, entry, worker))))
  const hasFetched = awaitRequest(world, entry, workers, pauseMs + fetchWithinMs)
  await queueing
  const resumedNs = await world.wan.clockNs()
  await world.unpause(workers)
  await hasFetched
  await world.sleep(fetchMs)
  return resumedNs
}

/**
 * Lets the workers run normally until new effects appear. Jobs that timed out while firedrill held their messages are
 * then older than some completed jobs, so their loss is not blamed on the kill.
 */
async function runFreely(world: ComposeWorld, gate: MessageGate, { countEffects, signal }: FaultStep): Promise<void> {
  await gate.lift()
  for (let round = 0; round < freeRounds; round += 1) {
    const before = await countEffects!()
    await world.sleep(freeRoundMs)
    await pollFor(async () => signal.aborted || (await countEffects!()) !== before, fetchWithinMs, pollMs)
  }
}

/** Tries to pause the workers while one of them waits to send the message that would produce an effect. */
async function stopBeforeEffect(world: ComposeWorld, workers: readonly Service[], gate: MessageGate, step: FaultStep) {
  const deadlineMs = performance.now() + stepWithinMs
  const shape = await advanceToEffect({
    run: () => gate.run(),
    runUntil: (tried) => gate.runUntil(tried),
    release: (tried) => gate.release(tried),
    countMessages: () => gate.countMessages(),
    countEffects: step.countEffects!,
    settle: () => world.sleep(settleMs),
    isOver: () => step.signal.aborted || performance.now() > deadlineMs,
  })
  await runFreely(world, gate, step)
  const steppedUntilNs = `${await world.wan.clockNs()}`
  if (shape === undefined) {
    await gate.run()
    return { steppedUntilNs, wasBeforeEffect: false }
  }
  // Refill the queue. An idle worker would be waiting for a job, which the broker could hand to it while it is paused.
  await Promise.all([gate.trap(shape), controlLoad(world, 'burst')])
  await world.sleep(refillMs)
  const wasBeforeEffect = await pauseOnceTrapped(world, workers, gate, step.signal)
  return { steppedUntilNs, wasBeforeEffect, abandonedMessages: await gate.countAbandoned() }
}

async function pauseOnceTrapped(
  world: ComposeWorld,
  workers: readonly Service[],
  gate: MessageGate,
  signal: AbortSignal,
) {
  const deadlineMs = performance.now() + fetchWithinMs
  do {
    if (await gate.hasTrapped()) {
      await world.pause(workers)
      // Check again, because just before the pause, the worker may have timed out and returned its job to the queue.
      if (await gate.hasTrapped()) return true
      await world.unpause(workers)
    }
    await world.sleep(pollMs)
  } while (!signal.aborted && performance.now() < deadlineMs)
  return false
}

/**
 * Pauses the workers for their kill, and discards the messages that were held back. The kernel would otherwise send them
 * even after the kill, which would finish those jobs. Returns the number of connections that are still open.
 */
export async function discardUnsent(
  world: ComposeWorld,
  entry: LedgerEntry,
  workers: readonly Service[],
): Promise<number> {
  await world.pause(workers)
  // A worker that is stopped gracefully may still clean up.
  if (detail.parse(entry.detail).signal === 'kill') await runInEach(world, podsOf(workers), silence(tableOf(entry)))
  const lines = await runInEach(world, podsOf(workers), 'firedrill-sockets close not dst 127.0.0.0/8')
  return countClosed(lines.join('\n')).survivors
}

function killsWorkers(topology: ComposeTopology, entry: LedgerEntry): boolean {
  return pausedBy(topology, entry).some((worker) => includesTarget(servicesOf(topology, entry.target), worker))
}

/** Returns false if the server has exited again, or is still not ready at the deadline. */
async function awaitStore(world: ComposeWorld, store: ManagedStore): Promise<boolean> {
  let isReady = false
  const isDecided = async (): Promise<boolean> => {
    const { state } = await probe(world, store, 'new')
    isReady = state !== 'closed' && state !== 'silent'
    return isReady || (await inspectContainers(world, [store]))[0]?.state !== 'running'
  }
  await pollFor(isDecided, returnWithinMs, pollMs)
  return isReady
}

/**
 * Whether the store is empty after its restart; undefined if the server does not report it. An optional store that was
 * killed is flushed here, as if a managed cache had been lost, because it depends on timing whether it reloads a
 * snapshot.
 */
async function isEmptyAfterReturn(world: ComposeWorld, store: ManagedStore, entry: LedgerEntry) {
  if (store.port === memcachedPort) return true
  const { isEmpty } = await readDurability(world, store)
  // A service with internet access may be a proxy for a real server, which must not be flushed.
  const isOwn = internetAccessOf(world.topology.allow, store.service) !== 'always'
  if (isEmpty !== false || !store.isOptional || !isOwn || detail.parse(entry.detail).signal !== 'kill') return isEmpty
  return administer(world, store, 'flush').then(
    () => true,
    () => false,
  )
}

export const containerCrash: Fault<ComposeTopology> = {
  ...kill,
  pauses: pausedBy,

  async survey(world, spec) {
    const store = killedStore(world.topology, spec.target)
    const [common, workers, crash] = await Promise.all([
      kill.survey!(world, spec),
      spec['backlog'] === true ? surveyWorkers(world, spec.target) : {},
      store && surveyStore(world, store),
    ])
    return { ...common, workers, crash }
  },

  async inject(world, entry, step) {
    const workers = pausedBy(world.topology, entry)
    const { crash } = detail.parse(entry.detail)
    if (workers.length === 0) {
      evidence.set(entry, { crash })
      return kill.inject(world, entry)
    }
    const firstNs = await world.wan.clockNs()
    const isStepped = step?.countEffects !== undefined && killsWorkers(world.topology, entry)
    const gate = isStepped ? new MessageGate(world, entry, workers) : undefined
    const resumedNs = await buildBacklog(world, entry, workers, gate)
    const stepping = gate && (await stopBeforeEffect(world, workers, gate, step!))
    const survivors = killsWorkers(world.topology, entry) ? await discardUnsent(world, entry, workers) : 0
    const { lastNs } = await kill.inject(world, entry)
    await removeTable(world, entry, podsOf(workers))
    const backlog = { workers: workers.map(({ service }) => service), resumedNs: `${resumedNs}`, ...stepping }
    evidence.set(entry, { crash, backlog, survivingConnections: survivors || undefined })
    return { firstNs, lastNs }
  },

  async prove(world, entry) {
    const proof = await kill.prove(world, entry)
    const store = killedStore(world.topology, entry.target)
    // Connect once, so that the relay notices the kill and stops listening. It could otherwise answer the heal's probe
    // while the server is still down.
    if (store !== undefined && hasRelay(store)) await probe(world, store, 'new').catch(() => {})
    return proof
  },

  async observe(world, entry, stage) {
    const store = killedStore(world.topology, entry.target)
    const own = { ...(await kill.observe!(world, entry, stage)), ...evidence.get(entry) }
    return store === undefined ? own : { ...own, store: factsOf(world.topology.dependencies!, store) }
  },

  async heal(world, entry, claimOwners = noClaims) {
    const workers = pausedBy(world.topology, entry)
    await Promise.all([thaw(world, workers, claimOwners), removeTable(world, entry, podsOf(workers))])
    await kill.heal(world, entry, claimOwners)
    const own = evidence.get(entry)
    const store = killedStore(world.topology, entry.target)
    // Another fault may keep the targets down, or out of reach.
    if (own === undefined || (await world.wan.readLedger()).length > 1) return undefined
    if (store === undefined) {
      if (!killsWorkers(world.topology, entry)) return undefined
      await countMessages(world, entry, workers)
      await awaitRequest(world, entry, workers, returnWithinMs)
      const backNs = await world.wan.clockNs()
      await removeTable(world, entry, podsOf(workers))
      return backNs
    }
    const hasReturned = await awaitStore(world, store)
    const backNs = await world.wan.clockNs()
    const isEmpty = hasReturned ? await isEmptyAfterReturn(world, store, entry).catch(() => undefined) : undefined
    own.crash = { ...own.crash!, hasReturned, isEmpty }
    return backNs
  },

  afterHeal: (entry) => evidence.get(entry) ?? {},
}

/**
 * Extends a fault so that the workers have a backlog when it begins. Their messages are held back until the heal,
 * because in a region that is only partitioned, they would otherwise finish their jobs.
 */
function withBacklog(fault: Fault<ComposeTopology>): Fault<ComposeTopology> {
  return {
    ...fault,
    pauses: pausedBy,
    async survey(world, spec) {
      const hasJobs = spec['backlog'] === true && world.topology.effect !== undefined
      return { ...(await fault.survey!(world, spec)), workers: hasJobs ? await surveyWorkers(world) : undefined }
    },
    async inject(world, entry, step) {
      const workers = pausedBy(world.topology, entry)
      if (workers.length > 0) {
        evidence.set(entry, { backlogFromNs: `${await world.wan.clockNs()}` })
        await buildBacklog(world, entry, workers, undefined)
      }
      return fault.inject(world, entry, step)
    },
    observe: async (world, entry, stage) => ({
      ...(await fault.observe!(world, entry, stage)),
      ...evidence.get(entry),
    }),
    async heal(world, entry, claimOwners = noClaims) {
      const workers = pausedBy(world.topology, entry)
      if (workers.length > 0)
        await Promise.all([thaw(world, workers, claimOwners), removeTable(world, entry, podsOf(workers))])
      return fault.heal(world, entry, claimOwners)
    },
  }
}

export const regionFaults = [genericPowerLoss, withOutsideCut(genericPartition)].map(withBacklog)
