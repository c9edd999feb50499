// Measures the impact on a user who is moved between data sets while continuously writing, reading and following 421 redirects.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ReferenceWorld } from '#stacks/reference/control/data-set-view.ts'
import type { DeveloperBenchOptions } from './options.ts'
import { dataSetsOf, firstDataSet, portsOf } from '#services/shared/reference/data-set.ts'
import { areasOf } from '#protocol/layout.ts'
import { errorReply, misdirectedStatus, orderReply, orderTotal } from '#services/shared/reference/order.ts'
import { renderTable } from '#harness/report/distribution.ts'
import { formatMs } from '#harness/measure/verdict/evaluate-objective.ts'
import type { HttpRequest } from '#runtime/http.ts'
import { messageOf } from '#runtime/message-of.ts'
import { type UserMoveResult, moveUser, openHomeSessions, orderIdsIn } from '#stacks/reference/control/move-user.ts'
import { sendViaGateway } from '#world/site-http.ts'
import type { BenchResult } from './bench.ts'

export const moveUserTopology = { pattern: 'active-active' }

/** Total rate of writes, order reads and total reads, which are sent in rotation. */
const perSecond = 30
const stayMs = 5000
const requestTimeoutMs = 5000
/** A write should be visible on a healthy standby this long after it was acknowledged. */
const readableAfterMs = 1000
const maxRedirects = 3

export interface UserActivity {
  /** Latency of each operation, including redirects. */
  readonly tookMs: readonly number[]
  readonly failures: readonly string[]
  readonly redirects: number
  readonly acked: readonly string[]
}

/** A typical client: it sends each request to the data set named in the most recent redirect. */
class User implements UserActivity {
  readonly name = `mover-${randomUUID()}`
  readonly tookMs: number[] = []
  readonly failures: string[] = []
  readonly acked: string[] = []
  redirects = 0
  readonly #ackedMs: number[] = []
  #home: string = firstDataSet
  readonly #world: ReferenceWorld

  constructor(world: ReferenceWorld) {
    this.#world = world
  }

  /** Open-loop load: operations start on schedule, without waiting for earlier ones. */
  async work(ended: AbortSignal): Promise<void> {
    const beganMs = performance.now()
    const all: Promise<void>[] = []
    while (!ended.aborted) {
      all.push(this.#operate(all.length))
      await sleep(Math.max(0, beganMs + (all.length * 1000) / perSecond - performance.now()))
    }
    await Promise.all(all)
  }

  async #operate(seq: number): Promise<void> {
    const beganMs = performance.now()
    const latest = this.acked.at(-1)
    try {
      if (seq % 3 === 0 || latest === undefined) {
        const body = { customer: this.name, item: 'lamp', quantity: 1 }
        const headers = { 'idempotency-key': `${this.name}-${seq}` }
        this.acked.push(orderReply.parse(await this.#send({ method: 'POST', path: '/orders', headers, body })).id)
        this.#ackedMs.push(performance.now())
      } else if (seq % 3 === 1) await this.#send({ method: 'GET', path: `/orders/${latest}` })
      else await this.#readTotal(beganMs)
    } catch (error) {
      this.failures.push(messageOf(error))
    }
    this.tookMs.push(performance.now() - beganMs)
  }

  async #readTotal(beganMs: number): Promise<void> {
    const minTotal = this.#ackedMs.filter((ms) => ms < beganMs - readableAfterMs).length
    const { total } = orderTotal.parse(await this.#send({ method: 'GET', path: `/customers/${this.name}/total` }))
    if (total < minTotal) throw new Error(`the total is ${total}, but at least ${minTotal} orders were acknowledged`)
  }

  async #send(request: Omit<HttpRequest, 'authority'>): Promise<unknown> {
    const { gateway, topology } = this.#world
    const name = `glb.${areasOf(topology)[0]}`
    for (let redirects = 0; ; redirects += 1) {
      const place = dataSetsOf(topology).findIndex((each) => each.name === this.#home)
      const authority = `${name}:${portsOf({ place }).app}`
      const { status, body } = await sendViaGateway(gateway.tunnels, {
        ...request,
        name,
        authority,
        timeoutMs: requestTimeoutMs,
      })
      if (status < 300) return JSON.parse(body)
      const home = status === misdirectedStatus ? errorReply.parse(JSON.parse(body)).home : undefined
      if (home === undefined || redirects === maxRedirects) throw new Error(`${request.method} ${status}: ${body}`)
      this.#home = home
      this.redirects += 1
    }
  }
}

/**
 * @param stored the user's order IDs in each data set after the moves, starting with the home data set
 * @returns the verdict `unknown` if there were fewer redirects than moves, because no request then tested some move
 */
export function evaluateMoves(
  activity: UserActivity,
  moves: readonly UserMoveResult[],
  stored: readonly (readonly string[])[],
): BenchResult {
  const [atHome = [], ...elsewhere] = stored
  const homeIds = new Set(atHome)
  const json = {
    operations: activity.tookMs.length,
    failed: activity.failures.length,
    redirects: activity.redirects,
    longestMs: Math.max(0, ...activity.tookMs),
    acked: activity.acked.length,
    lost: activity.acked.filter((id) => !homeIds.has(id)).length,
    unacked: homeIds.difference(new Set(activity.acked)).size,
    leftBehind: elsewhere.flat().length,
    moves,
  }
  const isWrong = json.failed + json.lost + json.unacked + json.leftBehind > 0
  const verdict = isWrong ? 'fail' : activity.redirects < moves.length ? 'unknown' : 'pass'
  const screen = [
    `${json.operations} operations of one user, ${perSecond}/s: ${json.failed} failed, ${json.redirects} redirects, the longest took ${formatMs(json.longestMs)}`,
    renderTable([
      ['move', 'orders', 'requests held'],
      ...moves.map(({ orders, heldMs }, index) => [String(index + 1), String(orders), formatMs(heldMs)]),
    ]),
    `${json.acked} orders acknowledged: ${json.lost} lost, ${json.unacked} stored but unacknowledged, ${json.leftBehind} left in another data set`,
    ...activity.failures.slice(0, 3),
    ...(verdict === 'unknown' ? ['unknown: at least one move redirected no request'] : []),
  ].join('\n')
  return { screen, json, verdict }
}

export async function benchMoveUser({ world, progress, signal }: DeveloperBenchOptions): Promise<BenchResult> {
  await using open = new AsyncDisposableStack()
  const homes = await openHomeSessions(world, open)
  const user = new User(world)
  const ended = new AbortController()
  const working = user.work(ended.signal)
  const stay = (): Promise<void> => sleep(stayMs, undefined, { signal }).catch(() => undefined)
  const moves: UserMoveResult[] = []
  try {
    // Move through every other data set, then back to the first.
    for (const { name } of [...homes.slice(1), ...homes.slice(0, 1)]) {
      await stay()
      moves.push(await progress.step(`Move to ${name}`, () => moveUser(world.gateway, homes, user.name, name)))
    }
    await stay()
  } finally {
    ended.abort()
    await working
  }
  return evaluateMoves(user, moves, await Promise.all(homes.map((home) => orderIdsIn(home, user.name))))
}
