// The provisioner and the guard behind it: it refuses lower epochs, and starts and stops the containers of a region one after another
// (services/wan/provisioner.ts, chaos/guard/provision.ts).
import type { ProvisionOutcome } from '#orchestrator/controller/core/inputs.ts'
import type { StandbySize } from '#protocol/patterns/pattern.ts'
import type { ProvisionRequest } from '#protocol/provisioner.ts'
import type { RegionHost } from '#protocol/sites.ts'
import type { Process } from '../process.ts'
import type { Container, World } from '../world.ts'

interface Order extends Pick<ProvisionRequest, 'size' | 'epoch'> {
  readonly site: number
  isDone: boolean
}

/** Those that have a model. A region's Kafka and its bridge are one here. */
const containerOf: Readonly<Partial<Record<RegionHost, Container>>> = {
  gate: 'gate',
  postgres: 'postgres',
  kafka: 'bridge',
}
const modelled = (hosts: readonly string[] = []): readonly Container[] =>
  hosts.flatMap((host) => containerOf[host as RegionHost] ?? [])

const orderMs = 5
/** What runs on a share of a processor is late by up to so much. */
const smallLagMs = 20

export class Provisioner {
  readonly #world: World
  readonly #stopped: readonly Container[]
  readonly #emptied: readonly Container[]
  readonly #small: readonly Container[]
  /** The one in force, by site. */
  readonly #orders = new Map<number, Order>()
  #highest = 0
  #isBusy = false
  #isDown = false

  constructor(world: World, standby: StandbySize | null) {
    this.#world = world
    this.#stopped = modelled(standby?.stopped)
    this.#emptied = modelled(standby?.emptied)
    // The lag of a Postgres is that of its disk and its links.
    this.#small = modelled(Object.keys(standby?.processors ?? {})).filter((each) => each !== 'postgres')
  }

  /** While it is down it takes no order, and carries none out. */
  setDown(isDown: boolean): void {
    this.#isDown = isDown
    this.#work()
  }

  get isIdle(): boolean {
    return this.#due() === undefined
  }

  isAtStandby(site: number): boolean {
    return this.#orders.get(site)?.size === 'standby'
  }

  /** Stopped on purpose: no heal starts it. */
  isDormant(container: Container, site: number): boolean {
    return this.isAtStandby(site) && this.#stopped.includes(container)
  }

  /** A controller's order. It asks again to learn whether that is done. */
  ask(from: Process, site: number, epoch: number, timeoutMs: number, done: (outcome: ProvisionOutcome) => void): void {
    from.after(orderMs, () => {
      if (this.#world.fence.isCut(from.site, this.#world.network))
        from.after(timeoutMs, () => done({ stage: 'refused', reason: 'time-out' }))
      else done(this.order(site, 'full', epoch))
    })
  }

  order(site: number, size: Order['size'], epoch: number): ProvisionOutcome {
    const { coverage } = this.#world
    const reason = this.#isDown ? 'down' : epoch < this.#highest ? 'old-epoch' : null
    coverage.count('provisioner', reason ?? size)
    if (reason !== null) return { stage: 'refused', reason }
    this.#highest = epoch
    const last = this.#orders.get(site)
    if (size === 'full' && last?.size !== 'standby') return { stage: last?.isDone === false ? 'taken' : 'done' }
    this.#world.trace(site, `provisioner: takes the order for ${size} size in epoch ${epoch}`)
    this.#orders.set(site, { site, size, epoch, isDone: false })
    this.#work()
    return { stage: 'taken' }
  }

  /** Scaling up comes first: clients wait for it. */
  #due(): Order | undefined {
    const open = [...this.#orders.values()].filter(({ isDone }) => !isDone)
    return open.find(({ size }) => size === 'full') ?? open[0]
  }

  #work(): void {
    const order = this.#due()
    if (this.#isBusy || this.#isDown || order === undefined) return
    this.#isBusy = true
    for (const container of this.#small)
      for (const each of this.#world.processesIn(container, order.site))
        each.lagMs = order.size === 'full' ? 0 : smallLagMs
    this.#carryOut(order, this.#stopped)
  }

  /** A failover must not wait behind a scale-down; but a stop that has begun is not taken back. */
  #carryOut(order: Order, [container, ...rest]: readonly Container[]): void {
    const { timeline, chance } = this.#world
    if (container === undefined || (order.size === 'standby' && (this.#isDown || this.#due() !== order))) {
      order.isDone = container === undefined
      this.#isBusy = false
      return this.#work()
    }
    timeline.at(chance.between(100, 1200), () => {
      this.#change(order, container)
      this.#carryOut(order, rest)
    })
  }

  /** What a fault holds is left alone. */
  #change({ site, size }: Order, container: Container): void {
    const world = this.#world
    const runs = world.processesIn(container, site).some(({ isUp }) => isUp)
    if (runs === (size === 'full') || world.isHeld(container, site)) return
    world.trace(site, `provisioner: ${runs ? 'stops' : 'starts'} ${container}`)
    if (runs) world.putToRest(container, site, this.#emptied.includes(container))
    else world.start(container, site)
  }
}
