// Whether an app of the user's own keeps its contract (docs/how-to/bring-your-own-app.md), tried out in a new world before anybody relies on it.
import { randomUUID } from 'node:crypto'
import { order, orderReply, type OrderReply } from '#protocol/order.ts'
import { otherRegions } from '#protocol/layout.ts'
import { busReply } from '#protocol/bus.ts'
import { readinessCustomer } from '#protocol/own-customers.ts'
import { ports, type Region } from '#protocol/sites.ts'
import { until } from '#runtime/wait.ts'
import type { RunningWorld } from '../running-world.ts'
import { currentPrimary } from './conditions.ts'
import { getFromSite, send } from './site-http.ts'
import { viewWorld } from './view-world.ts'

const page = 'docs/how-to/bring-your-own-app.md'
const listensWithinMs = 30_000
/** A region needs a primary for a write, which takes most of a minute on a slow machine. */
const writableWithinMs = 120_000
/** The gate sends events once the region's Kafka is up, which takes longest to start. */
const relaysWithinMs = 120_000
/** Of a gate that sends. */
const eventWithinMs = 5000
const answerWithinMs = 5000

interface Seen {
  readonly status: number
  readonly body: string
}

/** @throws Error that names the first rule that the app breaks, what was expected and what was seen */
export async function expectContract(world: RunningWorld, signal: AbortSignal): Promise<void> {
  const silent = await until(() => silentApps(world, world.topology.regions), listensWithinMs, signal)
  if (silent.length > 0) throw broken(1, `an answer to GET /livez on port ${ports.app}`, silent.join('; '))
  const key = `readiness-${randomUUID()}`
  const { primary, ...first } = await firstOrder(world, key, signal)
  const placed = replyIn(first, 201)
  if (placed === null) throw broken(3, '201 with JSON of id, region and epoch to a new order', shown(first))
  if (placed.region !== primary || placed.epoch < 1)
    throw broken(3, 'the region and the epoch that begin_write() gave', shown(first))
  // A COMMIT takes a round trip between regions, and nobody sees the order before.
  const found = await getFromSite(world, `app.${primary}`, 'app', `/orders/${placed.id}`, answerWithinMs)
  if (found.status === 404) throw broken(3, '201 only once COMMIT has returned', '404 for the order right after it')
  if (found.status !== 200 || !isOrder(found.body, placed.id)) throw broken(7, 'the order', shown(found))
  const again = await place(world, primary, key, 1)
  if (replyIn(again, 200)?.id !== placed.id) throw broken(4, `200 with id ${placed.id} to the same order`, shown(again))
  const other = await place(world, primary, key, 2)
  if (other.status !== 409) throw broken(4, '409 to another order with the same key', shown(other))
  const nobodys = await getFromSite(world, `app.${primary}`, 'app', `/orders/${randomUUID()}`, answerWithinMs)
  if (nobodys.status !== 404) throw broken(7, '404 for an order that there is not', shown(nobodys))
  const [standby] = otherRegions(world.topology, primary)
  if (standby !== undefined) {
    const refused = await place(world, standby, `readiness-${randomUUID()}`, 1)
    if (refused.status !== 503) throw broken(6, `503 in region ${standby}, which may not write`, shown(refused))
  }
  if (!(await hasEvent(world, primary, signal))) throw broken(5, 'a row in the outbox for the order', 'none')
}

/** To the primary's region, which need not be home. Until it may write, 503 is the right answer: its gate knows. */
async function firstOrder(
  world: RunningWorld,
  key: string,
  signal: AbortSignal,
): Promise<Seen & { readonly primary: Region }> {
  let primary = world.topology.home
  let seen: Seen = { status: 0, body: '' }
  const look = async (): Promise<readonly string[]> => {
    primary = currentPrimary(await viewWorld(world)) ?? primary
    const ready = await getFromSite(world, `gate.${primary}`, 'app', '/readyz?for=writes', answerWithinMs).catch(
      () => null,
    )
    seen = await place(world, primary, key, 1)
    return seen.status === 503 && ready?.status !== 200 ? [seen.body] : []
  }
  await until(look, writableWithinMs, signal)
  return { ...seen, primary }
}

function broken(rule: number, expected: string, seen: string): Error {
  return new Error(`the app breaks rule ${rule} of ${page}: expected ${expected}, saw ${seen}`)
}

async function silentApps(world: RunningWorld, regions: readonly Region[]): Promise<readonly string[]> {
  const answers = regions.map(async (region) => {
    try {
      const { status } = await getFromSite(world, `app.${region}`, 'app', '/livez', answerWithinMs)
      return status < 500 ? [] : [`${status} of app.${region}`]
    } catch (error) {
      return [`none of app.${region} (${(error as Error).message})`]
    }
  })
  return (await Promise.all(answers)).flat()
}

/** Whether the gate of a new world's primary has sent an event by the time that it surely would have. */
async function hasEvent(world: RunningWorld, primary: Region, signal: AbortSignal): Promise<boolean> {
  const call = { method: 'GET', path: '/bus', reply: busReply, timeoutMs: answerWithinMs } as const
  const relay = async () => (await world.gateway.control(`gate.${primary}`, call).catch(() => null))?.relay
  const asMissing = (isThere: boolean | undefined): readonly string[] => (isThere === true ? [] : ['no event yet'])
  await until(async () => asMissing((await relay())?.active), relaysWithinMs, signal)
  const missing = await until(async () => asMissing(((await relay())?.sent ?? 0) > 0), eventWithinMs, signal)
  return missing.length === 0
}

/** Past the gate, so that what is seen is the app's own answer. No answer: status 0. */
async function place(world: RunningWorld, region: Region, key: string, quantity: number): Promise<Seen> {
  const host = `app.${region}`
  return await send(world.gateway.tunnels, {
    name: `POST ${host}/orders`,
    authority: `${host}:${ports.app}`,
    method: 'POST',
    path: '/orders',
    headers: { 'idempotency-key': key },
    body: { customer: readinessCustomer, item: 'probe', quantity },
    timeoutMs: answerWithinMs,
  }).catch((error: Error) => ({ status: 0, body: error.message }))
}

function replyIn({ status, body }: Seen, expected: number): OrderReply | null {
  const reply = orderReply.safeParse(jsonIn(body))
  return status === expected && reply.success ? reply.data : null
}

function isOrder(body: string, id: string): boolean {
  const found = order.safeParse(jsonIn(body))
  return found.success && found.data.id === id
}

function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

const shown = ({ status, body }: Seen): string =>
  status === 0 ? `no answer (${body.slice(0, 200)})` : `${status} ${body.slice(0, 200)}`
