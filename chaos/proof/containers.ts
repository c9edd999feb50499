// Container and Postgres status helpers for fault handlers.
import type { AgentStatus } from '#protocol/agent.ts'
import type { Region } from '#protocol/sites.ts'
import type { ContainerFacts, RunningWorld, ServiceName, Target } from '#world/running-world.ts'
import { queryAgent } from '#world/view/query-status.ts'
import { proveInEachDataSet } from '#world/view/by-data-set.ts'
import { unclaimedTargets, type ClaimOwners } from '../claims.ts'
import { formatTargetName } from './targets.ts'

const requestTimeoutMs = 1500

export async function inspectContainers(
  world: RunningWorld,
  targets: readonly Target[],
): Promise<readonly (ContainerFacts & { readonly label: string })[]> {
  const names = new Set(targets.map(formatTargetName))
  const facts = await world.containers()
  return facts
    .filter((each) => names.has(formatTargetName(each)))
    .map((each) => ({ ...each, label: formatTargetName(each) }))
}

/** Starts the targets, except those that another fault keeps stopped. */
export async function startStoppedContainers(
  world: RunningWorld,
  targets: readonly Target[],
  claimOwners: ClaimOwners,
): Promise<void> {
  await world.start(await inspectContainers(world, unclaimedTargets(targets, 'dead', claimOwners)))
}

/** Returns the comma-separated names of targets that are not running, or null if all are. */
export async function checkContainersRunning(world: RunningWorld, targets: readonly Target[]): Promise<string | null> {
  const facts = await inspectContainers(world, targets)
  const names = facts.filter((each) => each.state !== 'running').map((each) => each.label)
  return names.length === 0 ? null : names.join(', ')
}

/** Whether each service has firedrill's control API. Third-party servers do not. */
const servesControlApi: Readonly<Record<ServiceName, boolean>> = {
  app: false,
  gate: true,
  postgres: true,
  redis: false,
  kafka: false,
  etcd: false,
  controller: true,
  bridge: true,
  objects: true,
  dns: true,
  client: true,
  resolver: false,
  glb: false,
  wan: true,
}

export function hasControlApi({ service }: Target): boolean {
  return servesControlApi[service]
}

/** Returns null if the region's agent does not respond. */
export async function nodeStatus(world: RunningWorld, region: Region): Promise<AgentStatus | null> {
  return queryAgent(world, region, requestTimeoutMs).catch(() => null)
}

/** Returns the status of the primary with the highest epoch, or null if no primary responds. */
export async function findPrimary(world: RunningWorld): Promise<AgentStatus | null> {
  const all = await Promise.all(world.dataSet.replicas.map((region) => nodeStatus(world, region)))
  const primaries = all.filter((each) => each?.state === 'primary').filter((each) => each !== null)
  return primaries.toSorted((left, right) => right.promised - left.promised)[0] ?? null
}

/** Returns evidence that the region's Postgres has recovered for every data set; null until then. */
export function checkPostgresRecovered(world: RunningWorld, region: Region): Promise<string | null> {
  return proveInEachDataSet(world, region, (view) => isBackIn(view, region))
}

async function isBackIn(view: RunningWorld, region: Region): Promise<string | null> {
  const status = await nodeStatus(view, region)
  if (status?.responsive === true) return `Postgres of region ${region} responds to its agent`
  // A node with an interrupted rebuild cannot start until it has a primary to copy. The crash itself counts as healed.
  return status?.consistent === false
    ? `the agent of region ${region} responds; Postgres will start after it is rebuilt`
    : null
}
