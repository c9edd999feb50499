// What a world is like now: containers from Docker, roles and epochs from the controllers, faults from the ledger. Where the WAN is
// dead or mute, Docker's part is still told.
import type Dockerode from 'dockerode'
import type { ControllerStatus } from '#protocol/controller.ts'
import type { DataSet } from '#protocol/data-set.ts'
import { electorateOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { clockReply, type LedgerEntry, ledgerReply } from '#protocol/wan.ts'
import { type DockerWorld, openWorldOn } from './docker/docker-world.ts'
import { askController } from './view/ask.ts'
import { standbysOf } from './view/sizes.ts'
import { roomOf, type WorldRoom } from './view/room.ts'
import { unarchivedIn } from './view/view-world.ts'
import type { ContainerFacts, RunningWorld } from './running-world.ts'
import { byDataSet } from './view/by-data-set.ts'
import { topologyOf } from './topology-environment.ts'
import { findContainer, listContainers } from './docker/world-containers.ts'

const timeoutMs = 2500

export interface WorldStatus {
  readonly world: string
  readonly topology: Topology
  readonly containers: readonly ContainerFacts[]
  /** What each controller says, that of a witness too; null with the reason if it does not answer. */
  readonly controllers: readonly {
    readonly region: Region
    readonly status: ControllerStatus | null
    readonly reason: string | null
  }[]
  /** The same of each further data set. */
  readonly others: readonly {
    readonly dataSet: DataSet
    readonly controllers: WorldStatus['controllers']
  }[]
  /** The regions that are declared to be at their standby size; none if the WAN could not be asked. */
  readonly standbys: readonly Region[]
  /** What is wrong with its object stores, a sentence each; of the first data set, if that has a primary. */
  readonly unarchived: readonly string[]
  /** What its stores have room for; null as `faults` is. */
  readonly room: WorldRoom | null
  /** Null: the WAN, which keeps the ledger, could not be asked. */
  readonly faults: readonly LedgerEntry[] | null
  /** The WAN's clock, which the ledger's times are of; null as `faults` is. */
  readonly nowNs: string | null
  /** Why the WAN could not be asked and what to do; null if it was. */
  readonly wanReason: string | null
}

/** @throws EnvironmentError if Docker has no container of it */
export async function statusOf(docker: Dockerode, name: string): Promise<WorldStatus> {
  const containers = await listContainers(docker, name)
  const [first] = containers
  // It says why there is none, and what helps.
  if (first === undefined) await findContainer(docker, name, { site: null, service: 'wan' })
  const wan = containers.find(({ service }) => service === 'wan')
  if (first !== undefined && wan?.state !== 'running') {
    const facts = await docker.getContainer(first.id).inspect()
    const reason = wan === undefined ? 'Docker has no WAN of it' : `the WAN is ${wan.state}`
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
  const views = byDataSet(world)
  const [[controllers = [], ...rest], room, ledger, standbys] = await Promise.all([
    Promise.all(views.map(controllersOf)),
    roomOf(world),
    askLedger(world),
    standbysOf(world).catch(() => []),
  ])
  const others = views.slice(1).map(({ dataSet }, index) => ({ dataSet, controllers: rest[index] ?? [] }))
  const primary = controllers.find(({ status }) => status?.holdsEpoch === true)?.status?.epoch?.primary ?? null
  const unarchived = primary === null ? [] : await unarchivedIn(world, primary)
  return {
    world: name,
    topology: world.topology,
    containers,
    controllers,
    others,
    standbys,
    unarchived,
    room,
    ...ledger,
  }
}

async function askLedger(world: DockerWorld): Promise<Pick<WorldStatus, 'faults' | 'nowNs' | 'wanReason'>> {
  try {
    const { entries } = await world.gateway.wan({ method: 'GET', path: '/ledger', reply: ledgerReply, timeoutMs })
    const clock = await world.gateway.wan({ method: 'GET', path: '/clock', reply: clockReply, timeoutMs })
    return { faults: entries, nowNs: clock.monotonicNs, wanReason: null }
  } catch (error) {
    return {
      faults: null,
      nowNs: null,
      wanReason: `the WAN gave no answer (${(error as Error).message}); see: ./firedrill logs wan --world ${world.name}`,
    }
  }
}

function controllersOf(view: RunningWorld): Promise<WorldStatus['controllers']> {
  return Promise.all(electorateOf(view.topology).map((region) => controllerOf(view, region)))
}

async function controllerOf(world: RunningWorld, region: Region): Promise<WorldStatus['controllers'][number]> {
  try {
    return { region, status: await askController(world, region, timeoutMs), reason: null }
  } catch (error) {
    return { region, status: null, reason: (error as Error).message }
  }
}
