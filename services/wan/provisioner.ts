// The provisioner: takes orders for the size of a region, and hands them to the guard. An order is on disk before it is answered. Chaos
// can break it (docs/decisions/014).
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import type { Layout } from '#protocol/layout.ts'
import { type PatternName, provisionedHosts } from '#protocol/patterns/patterns.ts'
import {
  atStandbySize,
  inForce,
  type ProvisionerFailure,
  type ProvisionerState,
  provisionOrder,
  type ProvisionOrder,
  provisionRequest,
  type ProvisionRequest,
} from '#protocol/provisioner.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import type { Log } from '#runtime/log.ts'
import { expectShape, expectSite, Malformed } from '#runtime/malformed.ts'
import { Waiting } from '#runtime/waiting.ts'
import { Breakage } from './breakage.ts'
import { readJson, writeDurably } from './durable.ts'

/** Who watches a drill looks once a second, and so misses none. */
const recentOrders = 50
/** The end of a break, or of a delay, is noticed so much later at most. */
const lookAgainMs = 250
/** Long poll while no request is pending. Must stay below the watchdog's request timeout. */
const idleWaitMs = 2000

type World = Pick<Layout, 'regions'> & { readonly pattern: PatternName }
type Orderer = 'controller' | 'operator'

export type Answer =
  | { readonly status: 200; readonly body: ProvisionOrder }
  | { readonly status: 409 | 503; readonly body: { readonly error: string; readonly reason: string } }

export class Provisioner {
  readonly breakage: Breakage<ProvisionerFailure>
  readonly #world: World
  readonly #file: string
  readonly #log: Log
  readonly #waiting = new Waiting()
  #orders: readonly ProvisionOrder[]

  constructor(world: World, file: string, log: Log) {
    this.#world = world
    this.#file = file
    this.#log = log
    this.breakage = new Breakage('provisioner', log)
    this.#orders = z.array(provisionOrder).parse(readJson(file) ?? [])
  }

  state(): ProvisionerState {
    return { ...this.breakage.state(), hosts: [...provisionedHosts(this.#world.pattern)], orders: [...this.#orders] }
  }

  /**
   * A controller asks again to learn whether its order is done. An operator's order is carried out each time: somebody may have started a
   * container by hand.
   * @throws Malformed
   */
  order(by: Orderer, body: unknown): Answer {
    if (this.breakage.how?.mode === 'down') return refused(503, 'down', 'the provisioner is down')
    const request = expectShape(provisionRequest, body)
    expectSite(this.#world.regions, 'region', request.region)
    if (by === 'controller' && request.size !== 'full')
      throw new Malformed('field size: expected full, saw standby: only an operator scales a region down')
    const last = this.#orders.findLast(({ region }) => region === request.region)
    const refusal = this.#refusalOf(request)
    if (refusal !== null) return refusal
    const isRepeated = last?.epoch === request.epoch && last.size === request.size
    if (by === 'controller' && isRepeated) return { status: 200, body: last }
    const orderedNs = monotonicNs().toString()
    const isThere = request.size === 'full' && (last === undefined || (last.size === 'full' && last.doneNs !== null))
    const order = { ...request, id: (this.#orders.at(-1)?.id ?? 0) + 1, orderedNs, doneNs: isThere ? orderedNs : null }
    this.#keep([...this.#orders, order])
    this.#log.info({ by, ...order }, 'provisioner takes an order')
    this.#waiting.wake()
    return { status: 200, body: order }
  }

  #refusalOf({ region, size, epoch }: ProvisionRequest): Answer | null {
    const highest = this.#orders.at(-1)?.epoch ?? 0
    if (epoch < highest) return refused(409, 'old-epoch', `expected epoch ${highest} or higher, saw ${epoch}`)
    const { how } = this.breakage
    const grows = size === 'full' && atStandbySize(this.#orders).includes(region)
    const isFull = how?.mode === 'no-capacity' && how.delayMs === undefined
    return grows && isFull ? refused(503, 'no-capacity', `the provisioner has no capacity in region ${region}`) : null
  }

  /** The order to carry out, waited for a moment. It is handed out until it is done, so a guard may die over it. */
  async next(): Promise<ProvisionOrder | null> {
    if (this.#pending().length === 0) await this.#waiting.until(() => this.#pending().length > 0, idleWaitMs)
    else await this.#waiting.until(() => this.#due() !== null, lookAgainMs)
    return this.#due()
  }

  #pending(): readonly ProvisionOrder[] {
    return inForce(this.#orders).filter(({ doneNs }) => doneNs === null)
  }

  /** Scaling up comes first: clients wait for it. */
  #due(): ProvisionOrder | null {
    const { mode, delayMs } = this.breakage.how ?? {}
    if (mode === 'down') return null
    const open = this.#pending()
    const hasCapacity = ({ orderedNs }: ProvisionOrder): boolean =>
      mode === undefined || (delayMs !== undefined && Number(monotonicNs() - BigInt(orderedNs)) / 1e6 >= delayMs)
    return (
      open.find((order) => order.size === 'full' && hasCapacity(order)) ??
      open.find(({ size }) => size === 'standby') ??
      null
    )
  }

  /** With it the earlier orders of its region are over. */
  done(id: number): void {
    const region = this.#orders.find((order) => order.id === id)?.region
    const doneNs = monotonicNs().toString()
    const ends = (order: ProvisionOrder): boolean => order.region === region && order.id <= id && order.doneNs === null
    this.#keep(this.#orders.map((order) => (ends(order) ? { ...order, doneNs } : order)))
  }

  #keep(orders: readonly ProvisionOrder[]): void {
    const lasting = inForce(orders)
    const kept = orders.filter((order, index) => index >= orders.length - recentOrders || lasting.includes(order))
    writeDurably(this.#file, JSON.stringify(kept))
    this.#orders = kept
  }
}

function refused(status: 409 | 503, error: string, reason: string): Answer {
  return { status, body: { error, reason } }
}

/**
 * One listener of the provisioner; the caller gives it the WAN's address in a site.
 * @param isCutOff whether that site reaches nobody: its requests get no answer then
 */
export function createProvisionerListener(
  provisioner: Provisioner,
  token: string,
  isCutOff: () => boolean,
): FastifyInstance {
  const server = createControlListener(token, { whichToken: 'the bearer token `provisioner` of the secrets file' })
  server.post('/provision', (request, reply) => {
    if (isCutOff()) return reply.hijack()
    const { status, body } = provisioner.order('controller', request.body)
    return reply.code(status).send(body)
  })
  return server
}
