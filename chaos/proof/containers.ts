// What faults ask and do of the containers that they name: how they are, starting the dead.
import type { AgentStatus } from '#protocol/agent.ts'
import type { Region } from '#protocol/sites.ts'
import type { ContainerFacts, RunningWorld, ServiceName, Target } from '#world/running-world.ts'
import { askAgent } from '#world/view/ask.ts'
import { shownInEach } from '#world/view/by-data-set.ts'
import { released, type Held } from '../held.ts'
import { nameOf } from './targets.ts'

const askTimeoutMs = 1500

export async function factsOf(
  world: RunningWorld,
  targets: readonly Target[],
): Promise<readonly (ContainerFacts & { readonly label: string })[]> {
  const names = new Set(targets.map(nameOf))
  const facts = await world.containers()
  return facts.filter((each) => names.has(nameOf(each))).map((each) => ({ ...each, label: nameOf(each) }))
}

/** But for those that another fault keeps dead. */
export async function startDead(world: RunningWorld, targets: readonly Target[], held: Held): Promise<void> {
  await world.start(await factsOf(world, released(targets, 'dead', held)))
}

/** Null if all of them run, else the names of the others. */
export async function notRunning(world: RunningWorld, targets: readonly Target[]): Promise<string | null> {
  const facts = await factsOf(world, targets)
  const names = facts.filter((each) => each.state !== 'running').map((each) => each.label)
  return names.length === 0 ? null : names.join(', ')
}

/** Whether a process of ours in it answers control calls; the other containers run servers that are not ours. */
const answersCalls: Readonly<Record<ServiceName, boolean>> = {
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

export function hasControl({ service }: Target): boolean {
  return answersCalls[service]
}

/** What a region's agent says of its Postgres; null if it does not answer. */
export async function nodeStatus(world: RunningWorld, region: Region): Promise<AgentStatus | null> {
  return askAgent(world, region, askTimeoutMs).catch(() => null)
}

/** The agent of the primary of the latest epoch; null if there is none that answers. */
export async function findPrimary(world: RunningWorld): Promise<AgentStatus | null> {
  const all = await Promise.all(world.dataSet.replicas.map((region) => nodeStatus(world, region)))
  const primaries = all.filter((each) => each?.state === 'primary').filter((each) => each !== null)
  return primaries.toSorted((left, right) => right.promised - left.promised)[0] ?? null
}

/** What shows that a region's Postgres is back after a crash, that of each data set; null while one is not. */
export function postgresIsBack(world: RunningWorld, region: Region): Promise<string | null> {
  return shownInEach(world, region, (view) => isBackIn(view, region))
}

async function isBackIn(view: RunningWorld, region: Region): Promise<string | null> {
  const status = await nodeStatus(view, region)
  if (status?.responsive === true) return `Postgres of region ${region} answers its agent`
  // The crash is over: what keeps Postgres down now is that its copying was broken off, until there is a primary to copy.
  return status?.consistent === false
    ? `the agent of region ${region} answers; its Postgres comes with a new copy`
    : null
}
