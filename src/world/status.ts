// Collects a world's status: containers from Docker, and faults from the ledger.
// If the WAN is unreachable, only the information from Docker is available.
import type Dockerode from 'dockerode'
import type { Topology } from '#schema/topology/topology.ts'
import { clockReply, type LedgerEntry, ledgerReply, type LinkChange } from '#schema/world/wan.ts'
import type { ContainerFacts } from '#schema/topology/service.ts'
import type { LockOwner } from '#schema/world/locks.ts'
import type { DockerWorld } from './docker/docker-world.ts'
import { openWorldOn } from './docker/open-world.ts'
import type { ContainerWorld } from './running-world.ts'
import { HealthChecks } from './docker/health-checks.ts'
import { requireInventory } from './docker/world-containers.ts'
import { type AgentReading, readAgents } from './steering/traffic.ts'
import { type HostStatus, hostStatuses, readHostEstimates } from './remote-hosts/host-status.ts'
import { readLocks } from './locks/lock-state.ts'
import { firedrill } from './host/checkout.ts'

const timeoutMs = 2500

export interface WorldStatus extends WanStatus {
  readonly world: string
  readonly topology: Topology
  readonly containers: readonly ContainerFacts[]
  /** Absent without remote hosts. */
  readonly hosts?: readonly HostStatus[]
  /** Empty if the WAN is not running. */
  readonly steering: readonly AgentReading[]
}

interface WanStatus {
  readonly links?: readonly LinkChange[]
  readonly watchdog?: LockOwner | null
  /** Null if the WAN, which keeps the ledger, is unreachable. */
  readonly faults: readonly LedgerEntry[] | null
  /** Current time on the clock that the ledger uses. Null if the WAN is unreachable. */
  readonly nowNs: string | null
  /** Why the WAN is unreachable, with a suggested fix. Null if it responded. */
  readonly wanReason: string | null
}

/**
 * @param readDetails adds the stack's own status; `world` is null if the WAN is not running
 * @throws EnvironmentError if the world has no containers
 */
export async function readWorldStatus<Details>(
  docker: Dockerode,
  name: string,
  readDetails: (world: ContainerWorld | null, containers: readonly ContainerFacts[]) => Promise<Details>,
): Promise<WorldStatus & Details> {
  const { containers: listed, topology } = await requireInventory(docker, name)
  const containers = await new HealthChecks(docker).correct(listed)
  const wan = containers.find(({ service }) => service === 'wan')
  const wanState = wan === undefined ? 'the WAN container is missing' : `the WAN is ${wan.state}`
  const wanReason = `${wanState}; start it: ${firedrill} fault heal --world ${name}`
  await using world = wan?.state === 'running' ? await openWorldOn(docker, name) : null
  const [details, ledger, steering, estimates] = await Promise.all([
    readDetails(world, containers),
    world === null ? { faults: null, nowNs: null, wanReason } : queryWan(world),
    world === null ? [] : readAgents(world),
    world === null ? undefined : readHostEstimates(world).catch(() => undefined),
  ])
  const status = { world: name, topology, containers, steering, ...ledger, ...details }
  return topology.swarm ? { ...status, hosts: hostStatuses(status, estimates) } : status
}

async function queryWan(world: DockerWorld): Promise<WanStatus> {
  try {
    const { entries } = await world.gateway.wan({ method: 'GET', path: '/ledger', reply: ledgerReply, timeoutMs })
    const clock = await world.gateway.wan({ method: 'GET', path: '/clock', reply: clockReply, timeoutMs })
    const [links, locks] = await Promise.all([world.wan.linkChanges(), readLocks(world)])
    const watchdog = locks.watchdog.state === 'held' ? locks.watchdog.holder : null
    return { faults: entries, links, watchdog, nowNs: clock.monotonicNs, wanReason: null }
  } catch (error) {
    return {
      faults: null,
      nowNs: null,
      wanReason: `the WAN did not respond (${(error as Error).message}); see: ${firedrill} logs wan --world ${world.name}`,
    }
  }
}
