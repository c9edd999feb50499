// Checks a user-supplied app against the contract in docs/learn/app-contract.md when a world is created.
import { randomUUID } from 'node:crypto'
import { order, orderReply, type OrderReply } from '#services/shared/reference/order.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { busReply } from '#services/shared/reference/bus.ts'
import { readinessCustomer } from '#services/shared/reference/own-customers.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import { parseJson } from '#util/parse-json.ts'
import { waitUntil } from '#util/wait.ts'
import { newKey } from '#util/keys.ts'
import { currentPrimary } from './conditions.ts'
import { ordersView, type ReferenceWorld } from './data-set-view.ts'
import { readWorldView } from './view-world.ts'

const page = 'docs/learn/app-contract.md'
const listensWithinMs = 30_000
/** Electing the first primary can take almost a minute on a slow machine. */
const writableWithinMs = 120_000
/** The gate sends events once the region's Kafka is up, which takes longest to start. */
const relaysWithinMs = 120_000
/** Counted from when the gate's relay is active. */
const eventWithinMs = 5000
const answerWithinMs = 5000

interface AppResponse {
  readonly status: number
  readonly body: string
}

/** @throws Error that names the first violated rule, with the required and the actual behaviour */
export async function checkAppContract(world: ReferenceWorld, signal: AbortSignal): Promise<void> {
  const silent = await waitUntil(() => silentApps(world, world.topology.regions), listensWithinMs, signal)
  if (silent.length > 0) throw violation(1, `a response to GET /livez on port ${ports.app}`, silent.join('; '))
  const key = newKey()
  const { primary, ...first } = await firstOrder(world, key, signal)
  const placed = replyIn(first, 201)
  if (placed === null)
    throw violation(3, '201 with id, region and epoch as JSON for a new order', formatResponse(first))
  if (placed.region !== primary || placed.epoch < 1)
    throw violation(3, 'the region and epoch from begin_write()', formatResponse(first))
  // A COMMIT takes an inter-region round trip, so an order that was acknowledged too early is not visible yet.
  const found = await getFromApp(world, primary, `/orders/${placed.id}`)
  if (found.status === 404)
    throw violation(3, '201 only once COMMIT has returned', '404 for the order immediately after the 201')
  if (found.status !== 200 || !isOrder(found.body, placed.id)) throw violation(7, 'the order', formatResponse(found))
  const again = await place(world, primary, key, 1)
  if (replyIn(again, 200)?.id !== placed.id)
    throw violation(4, `200 with id ${placed.id} for a repeated order`, formatResponse(again))
  const other = await place(world, primary, key, 2)
  if (other.status !== 409) throw violation(4, '409 for a different order with the same key', formatResponse(other))
  const unknownOrder = await getFromApp(world, primary, `/orders/${randomUUID()}`)
  if (unknownOrder.status !== 404) throw violation(7, '404 for an unknown order', formatResponse(unknownOrder))
  const [standby] = otherRegions(world.topology, primary)
  if (standby !== undefined) {
    const refused = await place(world, standby, newKey(), 1)
    if (refused.status !== 503)
      throw violation(6, `503 in region ${standby}, which may not write`, formatResponse(refused))
  }
  if (!(await hasEvent(world, primary, signal))) throw violation(5, 'a row in the outbox for the order', 'none')
}

/** Places an order in the primary's region. Retries on 503 while the gate is not yet ready for writes. */
async function firstOrder(
  world: ReferenceWorld,
  key: string,
  signal: AbortSignal,
): Promise<AppResponse & { readonly primary: Region }> {
  let primary = world.topology.home
  let response: AppResponse = { status: 0, body: '' }
  const attempt = async (): Promise<readonly string[]> => {
    primary = currentPrimary(await readWorldView(ordersView(world))) ?? primary
    const ready = await world.gateway
      .get(`gate.${primary}`, ports.app, '/readyz?for=writes', answerWithinMs)
      .catch(() => null)
    response = await place(world, primary, key, 1)
    return response.status === 503 && ready?.status !== 200 ? [response.body] : []
  }
  await waitUntil(attempt, writableWithinMs, signal)
  return { ...response, primary }
}

function violation(rule: number, expected: string, actual: string): Error {
  return new Error(
    `the app breaks rule ${rule} of ${page}: the rule requires ${expected}, but the result was ${actual}`,
  )
}

async function silentApps(world: ReferenceWorld, regions: readonly Region[]): Promise<readonly string[]> {
  const answers = regions.map(async (region) => {
    try {
      const { status } = await getFromApp(world, region, '/livez')
      return status < 500 ? [] : [`${status} from app.${region}`]
    } catch (error) {
      return [`no response from app.${region} (${(error as Error).message})`]
    }
  })
  return (await Promise.all(answers)).flat()
}

/** Whether the primary's gate relays an event before the timeout. Assumes a new world. */
async function hasEvent(world: ReferenceWorld, primary: Region, signal: AbortSignal): Promise<boolean> {
  const call = { method: 'GET', path: '/bus', reply: busReply, timeoutMs: answerWithinMs } as const
  const relay = async () => (await world.gateway.control(`gate.${primary}`, call).catch(() => null))?.relay
  const asMissing = (isSatisfied: boolean | undefined): readonly string[] =>
    isSatisfied === true ? [] : ['no event yet']
  await waitUntil(async () => asMissing((await relay())?.active), relaysWithinMs, signal)
  const missing = await waitUntil(async () => asMissing(((await relay())?.sent ?? 0) > 0), eventWithinMs, signal)
  return missing.length === 0
}

/** Unlike `gateway.get`, omits the control token, which a user's app must not learn. */
function getFromApp(world: ReferenceWorld, region: Region, path: string): Promise<AppResponse> {
  const [name, authority] = [`GET app.${region}${path}`, `app.${region}:${ports.app}`]
  return world.gateway.request({ name, method: 'GET', authority, path, timeoutMs: answerWithinMs })
}

/** Sends an order directly to the app, bypassing the gate. The status is 0 if there is no response. */
async function place(world: ReferenceWorld, region: Region, key: string, quantity: number): Promise<AppResponse> {
  const host = `app.${region}`
  return await world.gateway
    .request({
      name: `POST ${host}/orders`,
      authority: `${host}:${ports.app}`,
      method: 'POST',
      path: '/orders',
      headers: { 'idempotency-key': key },
      body: { customer: readinessCustomer, item: 'probe', quantity },
      timeoutMs: answerWithinMs,
    })
    .catch((error: Error) => ({ status: 0, body: error.message }))
}

function replyIn({ status, body }: AppResponse, expected: number): OrderReply | null {
  const reply = orderReply.safeParse(parseJson(body))
  return status === expected && reply.success ? reply.data : null
}

function isOrder(body: string, id: string): boolean {
  const found = order.safeParse(parseJson(body))
  return found.success && found.data.id === id
}

const formatResponse = ({ status, body }: AppResponse): string =>
  status === 0 ? `no response (${body.slice(0, 200)})` : `${status} ${body.slice(0, 200)}`
