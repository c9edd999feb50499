// Observes the effect of a recovery plan, because a step can succeed without doing anything.
import type { DrillRecord } from '#judge/measure/record.ts'
import { isDrained } from '#world/steering/traffic.ts'
import type { Observation, ObserverScope } from '#extensions/observer.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import { regionA, regionB, twinOf } from '../topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { reloadDefinition } from '#compose/load/definition.ts'
import { type ComposeWorld, findContainer } from '#compose/health.ts'
import { runIn } from '#compose/run-in.ts'
import { copierOf, leadsTo, writerOf } from '../generation/generate.ts'
import { instanceIn, ReplicatedStore } from '../operator/replicas.ts'
import { isComplete } from './plan-works.ts'
import type { RegionEvidence, Takeover } from '../evidence.ts'

async function filterAsync<Item>(items: readonly Item[], test: (item: Item) => Promise<boolean>): Promise<Item[]> {
  const results = await Promise.all(items.map(test))
  return items.filter((_item, index) => results[index])
}

async function readTakeover(world: ComposeWorld, { signal }: ObserverScope, earlier?: Takeover): Promise<Takeover> {
  const { replicated, copies, pattern } = world.topology.secondRegion!
  const [definition, containers] = await Promise.all([reloadDefinition(world.topology), world.containers()])
  const running = world.topology.instances.filter(
    (instance) => findContainer(containers, instance)?.state === 'running',
  )
  const storeOf = (name: string) => new ReplicatedStore(world, definition, name, signal)
  const runningIn = (region: Region) => replicated.filter((name) => running.includes(instanceIn(world, region, name)))
  const replicas = await filterAsync(runningIn(regionB), (name) => storeOf(name).refusesWrites(regionB))
  const writable = runningIn(regionB).filter((name) => !replicas.includes(name))
  const remnants = await Array.fromAsync(writable, async (name) => {
    // Other rules judge a server that does not answer.
    const found = await storeOf(name)
      .findRemnants(regionB)
      .catch(() => [])
    return found.map((remnant) => ({ store: twinOf(name), remnant }))
  })
  const primaries = await filterAsync(runningIn(regionA), async (name) => !(await storeOf(name).refusesWrites(regionA)))
  const proxies = await filterAsync(pattern === 'one-writer' ? replicated : [], async (name) => {
    const { exitCode } = await world.exec({ service: writerOf(name), site: regionB }, leadsTo(twinOf(name)))
    return exitCode !== 0
  })
  const copiers = running.filter(({ service }) => copies.some((copy) => twinOf(copierOf(copy.service)) === service))
  const following = await filterAsync(
    copiers,
    async (copier) => (await runIn(world, copier, ['firedrill-copy', 'status'])) === 'following',
  )
  return {
    replicas: replicas.map(twinOf),
    remnants: remnants.flat(),
    oldPrimaries: [...new Set([...(earlier?.oldPrimaries ?? []), ...primaries])],
    copiers: following.map(({ service }) => service),
    proxies: proxies.map(writerOf),
    isTrafficMoved: await isDrained(world, regionA),
  }
}

export async function observeTakeover(scope: ObserverScope): Promise<Observation | undefined> {
  const world = scope.world as ComposeWorld
  if (scope.runbook.failover === undefined) return undefined
  const containerNames = Object.fromEntries((await world.containers()).map(({ service, name }) => [service, name]))
  let takeover: Takeover | undefined
  /** The path of the failover that `takeover` describes. */
  let observedAt: string | undefined
  /** Set once the next command is due, which changes the same services. */
  let isFinal = false

  /** @param isDue false if an earlier reading suffices, unless that one has found a step without effect */
  async function read({ steps }: DrillRecord, { isDue }: Readonly<{ isDue: boolean }>): Promise<Evidence> {
    const latest = steps.findLast(({ action }) => action !== null)
    const isSettled = takeover === undefined || isComplete(takeover)
    // A later failover must not hide the faults of an earlier one.
    if (latest?.action === 'failover' && latest.at !== observedAt && isSettled) {
      takeover = await readTakeover(world, scope)
      observedAt = latest.at
      isFinal = false
    } else if (takeover !== undefined && !isFinal && (isDue || !isSettled))
      takeover = await readTakeover(world, scope, takeover)
    return { custom: { takeover, containerNames } satisfies RegionEvidence }
  }
  return {
    read: (record) => read(record, { isDue: false }),
    readBeforeHeal: (record) => read(record, { isDue: true }),
    readBeforeStep: (record, { action }) =>
      read(record, { isDue: true }).finally(() => (isFinal ||= action !== undefined)),
    readAfterLoad: (record) => read(record, { isDue: true }),
  }
}
