// Injects and heals each kind of fault in a simulated world.
import { majorityOf } from '#orchestrator/controller/core/settings.ts'
import type { Lane } from '../lane.ts'
import type { LinkClass } from '../network.ts'
import type { Agent } from '../models/agent.ts'
import { Transaction } from '../models/transaction.ts'
import type { ObjectStore } from '../models/object-store.ts'
import { scaleDown, scaleUp } from '../operator.ts'
import { findBySite, type Process } from '../process.ts'
import type { Container } from '../containers.ts'
import type { World } from '../world.ts'
import type { Fault, FaultKind } from './kinds.ts'
import { type DirectedLinks, partitionLinks } from './sides.ts'

export type Heal = () => void

/** Measured in fuzz runs: half of a lost region's containers exit within 1.3 s, and all within 2.6 s. */
const maxKillDelayMs = 2600

const nothing: Heal = () => undefined

type Injection = (world: World, fault: Fault) => Heal

const cutting =
  (links: (world: World, fault: Fault) => DirectedLinks): Injection =>
  (world, fault) =>
    cutLinks(world, links(world, fault), fault.linkClass)

const killing =
  (container: Container): Injection =>
  (world, { site }) => {
    world.kill(container, site)
    return () => world.start(container, site)
  }

const pausing =
  (container: Container): Injection =>
  (world, { site }) =>
    freeze(world.processesIn(container, site))

const storeFault =
  (set: (store: ObjectStore, isActive: boolean) => void): Injection =>
  ({ lane }, { site }) => {
    const store = lane.archive?.stores.get(site)
    if (store === undefined) return nothing
    set(store, true)
    return () => set(store, false)
  }

const archiveLoss =
  (loss: 'loseDisk' | 'loseSegment'): Injection =>
  ({ lane }, { site }) => {
    lane.archive?.[loss](site)
    return nothing
  }

const injections: Readonly<Record<FaultKind, Injection>> = {
  'container-kill controller': killing('controller'),
  'container-kill postgres': killing('postgres'),
  'container-kill gate': killing('gate'),
  'container-kill app': ({ lanes }, { site }) => {
    const setDown = (isDown: boolean): void => {
      for (const gate of lanes.flatMap(({ gates }) => findBySite(gates, site) ?? [])) gate.isAppDown = isDown
    }
    setDown(true)
    return () => setDown(false)
  },
  'open-transaction': ({ lane }) => {
    const primary = lane.agents.find(({ isPrimary, postgres }) => isPrimary && postgres.isUp)
    const transaction = primary && new Transaction(primary.postgres)
    return () => transaction?.end()
  },
  'container-kill etcd': killing('etcd'),
  'container-kill bridge': killing('bridge'),
  'process-crash postgres': (world, { site }) => {
    for (const agent of world.agentsIn(site)) agent.crashPostgres()
    return nothing
  },
  'power-loss': (world, { site }) => loseRegion(world, site),
  'container-pause controller': pausing('controller'),
  'container-pause postgres': pausing('postgres'),
  'container-pause gate': pausing('gate'),
  'container-pause etcd': pausing('etcd'),
  'region-freeze': (world, { site }) => freeze(world.processesOf(site)),
  'partition one-way': cutting((_, { site, other }) => [[site, other]]),
  'partition pair': cutting((_, { site, other }) => partitionLinks.pair(site, other)),
  'partition region': (world, { site }) => cutLinks(world, partitionLinks.isolate(world, site), null),
  'partition clients-stay': cutting((world, { site }) => partitionLinks.fromRegions(world, site)),
  'partition groups': cutting((world, { group }) => partitionLinks.groups(world, group)),
  'partition bridge': cutting((world, { site }) => partitionLinks.bridge(world, site)),
  'partition flapping': flap,
  'partition class': (world, { site, linkClass }) =>
    cutLinks(world, partitionLinks.isolate(world, site), linkClass ?? 'control'),
  'link-degrade': badLink,
  'clock-skew': (world, { site, variant, amountMs }) => {
    world.clocks.jump(site, variant ? amountMs * 10 : -amountMs * 10)
    return nothing
  },
  'slow-disk': (world, { site, amountMs }) => {
    const slow = (byMs: number): void => {
      for (const { postgres } of world.agentsIn(site)) postgres.slowDiskMs = byMs
    }
    slow(Math.min(amountMs, 1500))
    return () => slow(0)
  },
  'cpu-starvation': (world, { site, variant, amountMs }) => {
    const slow = variant ? world.processesIn('controller', site) : world.processesOf(site)
    for (const process of slow) process.lagMs = Math.min(amountMs, 800)
    return () => {
      for (const process of slow) process.lagMs = 0
    }
  },
  'cpu-starvation regions': (world, { site, variant, amountMs }) =>
    starveSites(world, variant ? [...world.regions.keys()] : [site], Math.min(amountMs, 2000)),
  'link-degrade replication': (world, { site, forMs }) => {
    for (const { postgres } of world.agentsIn(site)) postgres.replayPausedUntilMs = world.now + Math.min(forMs, 10_000)
    return nothing
  },
  'fence-break': (world, { variant }) => {
    world.fence.broken = variant ? 'refuse' : 'silent'
    return () => (world.fence.broken = null)
  },
  'lost-answers': (world, { amountMs }) => {
    world.etcd.responsesToDrop += 1 + (amountMs % 3)
    return () => (world.etcd.responsesToDrop = 0)
  },
  'cancel-waits': (world, { site }) => {
    findBySite(world.lane.agents, site)?.postgres.endWaits('unconfirmed')
    return nothing
  },
  'terminate-waits': (world, { site }) => {
    findBySite(world.lane.agents, site)?.postgres.endWaits('broken')
    return nothing
  },
  'disk-loss kafka': (world, { site }) => {
    if (world.provisioner.isDormant('bridge', site)) world.deprovision('bridge', site, true)
    else for (const { bridges } of world.lanes) findBySite(bridges, site)?.loseKafka()
    return nothing
  },
  'disk-loss postgres': (world, { site, variant }) => {
    // Unless `variant` is set, lose at most a minority of disks. Losing more requires an operator.
    if (variant || losesMinority(world, site)) for (const agent of world.agentsIn(site)) agent.loseDisk()
    else world.kill('postgres', site)
    return () => world.start('postgres', site)
  },
  'disk-loss etcd': (world, { site }) => {
    world.kill('etcd', site)
    // With commit: async, a fenced region plus a lost etcd disk would leave no majority to lift the fence.
    if (world.commit === 'quorum') world.etcd.loseDisk(site)
    return () => world.start('etcd', site)
  },
  'order switchover': (world, { site, variant }) => {
    scaleUp(world, site, () => sendOperatorCommand(world, site, { kind: 'switchover', to: site, force: variant }))
    return nothing
  },
  'order failover': (world, { site, other, variant, amountMs }) => {
    const to = variant ? (world.regions[other] ?? null) : null
    sendOperatorCommand(world, site, { kind: 'failover', to, acceptDataLoss: amountMs > 2000 })
    return nothing
  },
  'order failback-twice': (world, { amountMs }) => {
    sendOperatorCommand(world, 0, { kind: 'switchover', to: 0 })
    world.timeline.at(amountMs, () => sendOperatorCommand(world, 0, { kind: 'switchover', to: 0 }))
    return nothing
  },
  'provisioner-down': ({ provisioner }) => {
    provisioner.setDown(true)
    return () => provisioner.setDown(false)
  },
  'order scale-up': (world, { site }) => {
    scaleUp(world, site)
    return nothing
  },
  'order scale-down': (world, { amountMs }) => {
    scaleDown(world, amountMs)
    return nothing
  },
  'container-pause objects': storeFault((store, isActive) => (store.isStalled = isActive)),
  'corrupt-backup': storeFault((store, isActive) => store.setDamaged(isActive)),
  'disk-loss objects': archiveLoss('loseDisk'),
  'lost-segment': archiveLoss('loseSegment'),
}

function losesMinority({ lanes }: World, site: number): boolean {
  const isUnfit = (agent: Agent): boolean => agent.process.site === site || !agent.isConsistent
  return lanes.every(({ agents }) => agents.filter(isUnfit).length < majorityOf(agents.length))
}

/** @returns a function that heals the fault */
export function inject(world: World, fault: Fault): Heal {
  return injections[fault.kind](world, fault)
}

/** Sends an operator command to the controller of `site`. */
export function sendOperatorCommand(
  world: World,
  site: number,
  command:
    | { readonly kind: 'switchover'; readonly to: number; readonly force?: boolean }
    | { readonly kind: 'failover'; readonly to: World['regions'][number] | null; readonly acceptDataLoss: boolean },
  lane: Lane = world.lane,
): void {
  const controller = lane.controllers[site]
  if (controller === undefined) return
  const request = `${command.kind}-${world.now}`
  controller.process.deliver(() => {
    // Like `needsRestore` in control/disk-loss.ts.
    const restore = lane.archive?.hasBackups === true
    if (command.kind === 'failover')
      controller.take({ ...command, request, restore: command.acceptDataLoss && restore })
    else controller.take({ ...command, request, to: world.regions[command.to] ?? controller.region })
  })
}

/** Cuts the region's links at once, then kills its containers at random times, as in a real power-loss fault. */
export function loseRegion(world: World, site: number): Heal {
  const heal = cutLinks(world, partitionLinks.isolate(world, site), null)
  let isLost = true
  for (const kill of world.killsOf(site))
    world.timeline.at(world.random.between(0, maxKillDelayMs), () => {
      if (isLost) kill()
    })
  return () => {
    isLost = false
    for (const kill of world.killsOf(site)) kill()
    heal()
    world.startRegion(site)
  }
}

function freeze(processes: readonly Process[]): Heal {
  for (const process of processes) process.freeze()
  return () => {
    for (const process of processes) process.thaw()
  }
}

/**
 * Stalls all processes of each site together, repeatedly, as an overloaded host does. The stalls grow with the run queue, by 100 ms per
 * second, up to `longestMs`.
 */
export function starveSites(world: World, sites: readonly number[], longestMs: number): Heal {
  const startMs = world.now
  let isOver = false
  const stall = (site: number): void => {
    if (isOver) return
    const limitMs = Math.min(longestMs, 100 + Math.round((world.now - startMs) / 10))
    const stallMs = world.random.between(Math.floor(limitMs / 2), limitMs)
    for (const process of world.processesOf(site)) process.stall(stallMs)
    world.timeline.at(stallMs + world.random.between(10, 300), () => stall(site))
  }
  for (const site of sites) stall(site)
  return () => (isOver = true)
}

export function cutLinks(world: World, links: DirectedLinks, kind: LinkClass | null): Heal {
  for (const [from, to] of links) world.network.change(from, to, kind, 1)
  return () => {
    for (const [from, to] of links) world.network.change(from, to, kind, -1)
  }
}

function flap(world: World, fault: Fault): Heal {
  let heal: Heal | null = null
  let isOver = false
  const turn = (): void => {
    if (isOver) return
    if (heal === null) heal = cutLinks(world, partitionLinks.isolate(world, fault.site), fault.linkClass)
    else {
      heal()
      heal = null
    }
    world.timeline.at(Math.max(50, Math.min(fault.amountMs, 2000)), turn)
  }
  turn()
  return () => {
    isOver = true
    heal?.()
  }
}

function badLink(world: World, { site, other, trouble, variant }: Fault): Heal {
  const links: DirectedLinks = variant ? partitionLinks.isolate(world, site) : partitionLinks.pair(site, other)
  for (const [from, to] of links) world.network.impair(from, to, trouble)
  return () => {
    for (const [from, to] of links) world.network.impair(from, to, null)
  }
}
