// What a user sees while he is moved to another data set and back: he writes and reads all the time, and follows each 421.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { dataSetsOf, firstDataSet, portsOf } from '#protocol/data-set.ts'
import { areasOf } from '#protocol/layout.ts'
import { errorReply, misdirected, orderReply, orderTotal } from '#protocol/order.ts'
import { renderTable } from '#report/distribution.ts'
import { formatMs } from '#runbook/objectives.ts'
import type { HttpRequest } from '#runtime/http.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { type Moved, moveUser, openHomes, orderIdsIn } from '#world/view/move-user.ts'
import { send } from '#world/view/site-http.ts'
import type { BenchOptions, BenchResult } from './bench.ts'

export const moveUserTopology = { pattern: 'active-active' }

/** Writes, reads of an order and reads of the total, in turns. */
const perSecond = 30
const stayMs = 5000
const answerWithinMs = 5000
/** A healthy standby has what was acknowledged so long ago. */
const readableAfterMs = 1000
const mostRedirects = 3

export interface Seen {
  /** Of each operation, with its redirects. */
  readonly tookMs: readonly number[]
  readonly failures: readonly string[]
  readonly redirects: number
  readonly acked: readonly string[]
}

/** A client as users would write it: it asks the home that it was last told. */
class User implements Seen {
  readonly name = `mover-${randomUUID()}`
  readonly tookMs: number[] = []
  readonly failures: string[] = []
  readonly acked: string[] = []
  redirects = 0
  readonly #ackedMs: number[] = []
  #home: string = firstDataSet
  readonly #world: RunningWorld

  constructor(world: RunningWorld) {
    this.#world = world
  }

  /** Open loop: each operation at its time, whatever became of those before. */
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
        this.acked.push(orderReply.parse(await this.#ask({ method: 'POST', path: '/orders', headers, body })).id)
        this.#ackedMs.push(performance.now())
      } else if (seq % 3 === 1) await this.#ask({ method: 'GET', path: `/orders/${latest}` })
      else await this.#readTotal(beganMs)
    } catch (error) {
      this.failures.push(messageOf(error))
    }
    this.tookMs.push(performance.now() - beganMs)
  }

  async #readTotal(beganMs: number): Promise<void> {
    const least = this.#ackedMs.filter((ms) => ms < beganMs - readableAfterMs).length
    const { total } = orderTotal.parse(await this.#ask({ method: 'GET', path: `/customers/${this.name}/total` }))
    if (total < least) throw new Error(`expected a total of ${least} at least, saw ${total}`)
  }

  async #ask(request: Omit<HttpRequest, 'authority'>): Promise<unknown> {
    const { gateway, topology } = this.#world
    const name = `glb.${areasOf(topology)[0]}`
    for (let redirects = 0; ; redirects += 1) {
      const place = dataSetsOf(topology).findIndex((each) => each.name === this.#home)
      const authority = `${name}:${portsOf({ place }).glb}`
      const { status, body } = await send(gateway.tunnels, { ...request, name, authority, timeoutMs: answerWithinMs })
      if (status < 300) return JSON.parse(body)
      const home = status === misdirected ? errorReply.parse(JSON.parse(body)).home : undefined
      if (home === undefined || redirects === mostRedirects) throw new Error(`${request.method} ${status}: ${body}`)
      this.#home = home
      this.redirects += 1
    }
  }
}

/**
 * @param held the user's orders in each data set afterwards, his home first
 * @returns `unknown` if he was redirected less often than moved: then the moves met no request, and no failure says nothing
 */
export function judgeMoves(seen: Seen, moves: readonly Moved[], held: readonly (readonly string[])[]): BenchResult {
  const [atHome = [], ...elsewhere] = held
  const there = new Set(atHome)
  const json = {
    operations: seen.tookMs.length,
    failed: seen.failures.length,
    redirects: seen.redirects,
    longestMs: Math.max(0, ...seen.tookMs),
    acked: seen.acked.length,
    lost: seen.acked.filter((id) => !there.has(id)).length,
    unacked: there.difference(new Set(seen.acked)).size,
    leftBehind: elsewhere.flat().length,
    moves,
  }
  const isWrong = json.failed + json.lost + json.unacked + json.leftBehind > 0
  const verdict = isWrong ? 'fail' : seen.redirects < moves.length ? 'unknown' : 'pass'
  const screen = [
    `${json.operations} operations of one user, ${perSecond}/s: ${json.failed} failed, ${json.redirects} redirects, the longest took ${formatMs(json.longestMs)}`,
    renderTable([
      ['move', 'orders', 'requests held'],
      ...moves.map(({ orders, heldMs }, index) => [String(index + 1), String(orders), formatMs(heldMs)]),
    ]),
    `${json.acked} orders acknowledged: ${json.lost} lost, ${json.unacked} more than these, ${json.leftBehind} left in another data set`,
    ...seen.failures.slice(0, 3),
    ...(verdict === 'unknown' ? ['unknown: a move met no request'] : []),
  ].join('\n')
  return { screen, json, verdict }
}

export async function benchMoveUser({ world, progress, signal }: BenchOptions): Promise<BenchResult> {
  await using open = new AsyncDisposableStack()
  const homes = await openHomes(world, open)
  const user = new User(world)
  const ended = new AbortController()
  const working = user.work(ended.signal)
  const stay = (): Promise<void> => sleep(stayMs, undefined, { signal }).catch(() => undefined)
  const moves: Moved[] = []
  try {
    // Through every other data set, and back to the first.
    for (const { name } of [...homes.slice(1), ...homes.slice(0, 1)]) {
      await stay()
      moves.push(await progress.step(`Move to ${name}`, () => moveUser(homes, user.name, name)))
    }
    await stay()
  } finally {
    ended.abort()
    await working
  }
  return judgeMoves(user, moves, await Promise.all(homes.map((home) => orderIdsIn(home, user.name))))
}
