// Collects a world's status: containers from Docker, roles and epochs from the controllers, faults from the ledger.
// If the WAN is unreachable, only the information from Docker is available.
import type Dockerode from 'dockerode'
import type { ControllerStatus } from '#protocol/controller.ts'
import type { DataSet } from '#protocol/data-set.ts'
import { electorateOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { clockReply, type LedgerEntry, ledgerReply } from '#protocol/wan.ts'
import { type DockerWorld, openWorldOn } from './docker/docker-world.ts'
import { queryController } from './view/query-status.ts'
import { readStandbyRegions } from './view/sizes.ts'
import { readWorldCapacity, type WorldCapacity } from './view/capacity.ts'
import { unmetArchiveConditions } from './view/view-world.ts'
import type { ContainerFacts, RunningWorld } from './running-world.ts'
import { dataSetViews } from './view/by-data-set.ts'
import { topologyOf } from './topology-environment.ts'
import { findContainer, listContainers } from './docker/world-containers.ts'

const timeoutMs = 2500

export interface WorldStatus {
  readonly world: string
  readonly topology: Topology
  readonly containers: readonly ContainerFacts[]
  /** Status of each controller, including a witness. If one does not respond, `status` is null and `reason` is set. */
  readonly controllers: readonly {
    readonly region: Region
    readonly status: ControllerStatus | null
    readonly reason: string | null
  }[]
  /** Controller statuses for each additional data set. */
  readonly others: readonly {
    readonly dataSet: DataSet
    readonly controllers: WorldStatus['controllers']
  }[]
  /** Regions that the provisioner has set to standby size. Empty if the WAN is unreachable. */
  readonly standbys: readonly Region[]
  /** Object store problems of the first data set. Empty if it has no primary. */
  readonly unarchived: readonly string[]
  /** Capacity of the stores. Null if the WAN is not running. */
  readonly room: WorldCapacity | null
  /** Null if the WAN, which keeps the ledger, is unreachable. */
  readonly faults: readonly LedgerEntry[] | null
  /** Current time on the clock that the ledger uses. Null if the WAN is unreachable. */
  readonly nowNs: string | null
  /** Why the WAN is unreachable, with a suggested fix. Null if it responded. */
  readonly wanReason: string | null
}

/** @throws EnvironmentError if the world has no containers */
export async function readWorldStatus(docker: Dockerode, name: string): Promise<WorldStatus> {
  const containers = await listContainers(docker, name)
  const [first] = containers
  // Called for its error, which explains why there are no containers.
  if (first === undefined) await findContainer(docker, name, { site: null, service: 'wan' })
  const wan = containers.find(({ service }) => service === 'wan')
  if (first !== undefined && wan?.state !== 'running') {
    const facts = await docker.getContainer(first.id).inspect()
    const reason = wan === undefined ? 'the WAN container is missing' : `the WAN is ${wan.state}`
    const topology = topologyOf(facts.Config.Env)
    const wanReason = `${reason}; start it: ./firedrill heal --world ${name}`
    return {
      world: name,
      topology,
      containers,
      controllers: electorateOf(topology).map((region) => ({ region, status: null, reason })),
      others: [],
      standbys: [],
      unarchived: [],
      room: null,
      faults: null,
      nowNs: null,
      wanReason,
    }
  }
  await using world = await openWorldOn(docker, name)
  const views = dataSetViews(world)
  const [[controllers = [], ...rest], capacity, ledger, standbys] = await Promise.all([
    Promise.all(views.map(controllersOf)),
    readWorldCapacity(world),
    queryLedger(world),
    readStandbyRegions(world).catch(() => []),
  ])
  const others = views.slice(1).map(({ dataSet }, index) => ({ dataSet, controllers: rest[index] ?? [] }))
  const primary = controllers.find(({ status }) => status?.holdsEpoch === true)?.status?.epoch?.primary ?? null
  const unarchived = primary === null ? [] : await unmetArchiveConditions(world, primary)
  return {
    world: name,
    topology: world.topology,
    containers,
    controllers,
    others,
    standbys,
    unarchived,
    room: capacity,
    ...ledger,
  }
}

async function queryLedger(world: DockerWorld): Promise<Pick<WorldStatus, 'faults' | 'nowNs' | 'wanReason'>> {
  try {
    const { entries } = await world.gateway.wan({ method: 'GET', path: '/ledger', reply: ledgerReply, timeoutMs })
    const clock = await world.gateway.wan({ method: 'GET', path: '/clock', reply: clockReply, timeoutMs })
    return { faults: entries, nowNs: clock.monotonicNs, wanReason: null }
  } catch (error) {
    return {
      faults: null,
      nowNs: null,
      wanReason: `the WAN did not respond (${(error as Error).message}); see: ./firedrill logs wan --world ${world.name}`,
    }
  }
}

function controllersOf(view: RunningWorld): Promise<WorldStatus['controllers']> {
  return Promise.all(electorateOf(view.topology).map((region) => controllerOf(view, region)))
}

async function controllerOf(world: RunningWorld, region: Region): Promise<WorldStatus['controllers'][number]> {
  try {
    return { region, status: await queryController(world, region, timeoutMs), reason: null }
  } catch (error) {
    return { region, status: null, reason: (error as Error).message }
  }
}
