// The checks on the page for the person on call. They inspect the world, because a command can succeed without effect.
import { type ComposeWorld, findContainer } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import { readListeningPorts } from '#compose/load/ports.ts'
import { runIn } from '#compose/run-in.ts'
import { gatewayErrors, visit } from '#compose/start/start-evidence.ts'
import { browserOf } from '#compose/state/browser.ts'
import type { Instance } from '#compose/topology.ts'
import { listFenceTargets } from '#run/steps/fence.ts'
import { remoteAreasOf } from '#schema/topology/layout.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import type { Region } from '#schema/topology/sites.ts'
import { messageOf } from '#util/errors.ts'
import { newKey } from '#util/keys.ts'
import { readFenced } from '#world/fence.ts'
import { isDrained } from '#world/steering/traffic.ts'
import { copierOf } from '../generation/generate.ts'
import { regionA, regionB } from '../topology.ts'
import { appsIn, otherRegion, servesBothRegions } from './instances.ts'
import { instanceIn, ReplicatedStore } from './replicas.ts'
import { findOutages, readCaughtUpRegion, readStandbyState } from './state.ts'

export interface CheckScope {
  readonly world: ComposeWorld
  readonly definition: Definition
  readonly signal: AbortSignal
}

/** One clause for each problem. It is empty if the check passes. */
export type Problems = readonly string[]

async function collect<Item>(items: readonly Item[], check: (item: Item) => Promise<Problems>): Promise<Problems> {
  const results = await Promise.all(items.map((item) => check(item).catch((error: unknown) => [messageOf(error)])))
  return results.flat()
}

function storesOf({ world, definition, signal }: CheckScope): readonly ReplicatedStore[] {
  return world.topology.secondRegion!.replicated.map((name) => new ReplicatedStore(world, definition, name, signal))
}

async function findRunning({ world }: CheckScope, targets: readonly Target[]): Promise<Problems> {
  const containers = await world.containers()
  return targets.flatMap((target) => {
    const { state = 'exited' } = findContainer(containers, target) ?? {}
    return ['running', 'restarting', 'paused'].includes(state) ? [`${target.service} is still ${state}`] : []
  })
}

async function isRunning({ world }: CheckScope, instance: Instance): Promise<boolean> {
  return findContainer(await world.containers(), instance)?.state === 'running'
}

async function checkAnswer(scope: CheckScope, instance: Instance): Promise<Problems> {
  const { world } = scope
  const { service, site } = instance
  const { entryPoints, dependencies = [], apps = [] } = world.topology
  if (site === null) return []
  const store = storesOf(scope).find((candidate) => candidate.instanceIn(site) === instance)
  if (store !== undefined) return store.ping(site).then(() => [])
  if (entryPoints!.hosts[site] === service) {
    const url = `http://${service}:${entryPoints!.port}/`
    const { response, problem } = await visit(world, { url, headers: {} }, 1, site)
    const hasAnswered = response !== undefined && !gatewayErrors.includes(response.status)
    return hasAnswered ? [] : [`${service} does not answer (${problem})`]
  }
  const port = dependencies.find((dependency) => dependency.service === service)?.port
  if (port === undefined || apps.includes(service)) return []
  return (await readListeningPorts(world, instance)).includes(port)
    ? []
    : [`${service} does not listen on port ${port}`]
}

async function checkStarted(scope: CheckScope, instance: Instance): Promise<Problems> {
  const { service, role } = instance
  const { state = 'missing', exitCode } = findContainer(await scope.world.containers(), instance) ?? {}
  if (role === 'job') return state === 'exited' && exitCode === 0 ? [] : [`the job ${service} has not succeeded`]
  if (state !== 'running') return [`${service} is not running`]
  if (!(await scope.world.runHealthCheck(instance))) return [`${service} fails its health check`]
  return checkAnswer(scope, instance)
}

async function checkPromoted(scope: CheckScope, instance: Instance): Promise<Problems> {
  const { service, site } = instance
  const store = storesOf(scope).find((candidate) => site !== null && candidate.instanceIn(site) === instance)
  if (store === undefined || site === null) return [`${service} is not a replicated store`]
  if (!(await isRunning(scope, instance))) return [`${service} is not running`]
  if (!(await store.acceptsWrites(site))) return [`${service} refuses writes`]
  const isReplicating = (await store.findRemnants(site)).includes('running-link')
  return isReplicating ? [`${service} accepts writes, but still replicates`] : []
}

async function checkFenced(scope: CheckScope, region: Region): Promise<Problems> {
  const targets = listFenceTargets(scope.world.topology, region)
  const fenced = await readFenced(scope.world)
  const unfenced = targets.filter((target) => !fenced.includes(targetName(target)))
  return [...(await findRunning(scope, targets)), ...unfenced.map(({ service }) => `a heal could start ${service}`)]
}

function checkCopiers(scope: CheckScope, region: Region): Promise<Problems> {
  const { world } = scope
  const services = new Set(world.topology.secondRegion!.copies.map(({ service }) => service))
  return collect([...services], async (service) => {
    const copier = instanceIn(world, region, copierOf(service))
    const isFollowing =
      (await isRunning(scope, copier)) && (await runIn(world, copier, ['firedrill-copy', 'status'])) === 'following'
    return isFollowing ? [] : [`region ${region} does not receive the files of ${service}`]
  })
}

async function checkReplicating(scope: CheckScope, region: Region): Promise<Problems> {
  const ofStores = await collect(storesOf(scope), async (store) => {
    const { service } = store.instanceIn(region)
    if (!(await isRunning(scope, store.instanceIn(region)))) return [`${service} is not running`]
    if (await store.acceptsWrites(region)) return [`${service} accepts writes, so it is not a replica`]
    await store.catchUp(otherRegion(region), region)
    return []
  })
  return [...ofStores, ...(await checkCopiers(scope, region))]
}

function checkAppStopped(scope: CheckScope, region: Region): Promise<Problems> {
  const { topology } = scope.world
  return findRunning(
    scope,
    appsIn(topology, region).filter((app) => !servesBothRegions(topology, app)),
  )
}

async function checkCaughtUp(scope: CheckScope, region: Region): Promise<Problems> {
  const isCaughtUp = (await readCaughtUpRegion(scope.world)) === region
  if (!isCaughtUp) return [`region ${region} has not received the last writes and files`]
  return checkAppStopped(scope, otherRegion(region))
}

/** Sends the workload's write, or else its first request, from the users' side and through the traffic steering. */
async function checkServing({ world, definition, signal }: CheckScope, region: Region): Promise<Problems> {
  // Steering prefers region a, unless it is drained.
  const served = (await isDrained(world, regionA)) ? regionB : regionA
  if (served !== region) return [`the users are sent to region ${served}`]
  const { driver } = Object.values(definition.clients)[0]!
  const request = driver.kind === 'check' ? Object.keys(driver.requests)[0]! : 'write'
  return collect(remoteAreasOf(world.topology), async (area) => {
    const browse = browserOf(world, area, world.topology.defaults.timeout, signal)
    const reply = await browse({ request, written: { key: newKey(), id: null } }, { login: 'new' })
    if (reply.isAccepted) return []
    const outcome = reply.response === undefined ? 'no response' : `the status ${reply.response.status}`
    return [reply.loginError ?? `the request "${request}" got ${outcome}`]
  })
}

async function checkStandby(scope: CheckScope, region: Region): Promise<Problems> {
  const { hasStandby } = await readStandbyState(scope.world)
  if (!hasStandby || region !== regionB) return [`region ${region} is not a standby`]
  const hasReplicas = scope.world.topology.secondRegion!.pattern !== 'backup'
  return hasReplicas ? checkReplicating(scope, region) : checkCopiers(scope, region)
}

export const serviceChecks = {
  started: (scope, instances) => collect(instances, (instance) => checkStarted(scope, instance)),
  stopped: findRunning,
  promoted: (scope, instances) => collect(instances, (instance) => checkPromoted(scope, instance)),
} satisfies Record<string, (scope: CheckScope, instances: readonly Instance[]) => Promise<Problems>>

export const regionChecks = {
  fenced: checkFenced,
  reachable: async ({ world }) => (await findOutages(world)).map((id) => `the fault ${id} is not healed`),
  replicating: checkReplicating,
  'app-stopped': checkAppStopped,
  'caught-up': checkCaughtUp,
  serving: checkServing,
  standby: checkStandby,
} satisfies Record<string, (scope: CheckScope, region: Region) => Promise<Problems>>

export type Condition = keyof typeof serviceChecks | keyof typeof regionChecks
