// Measures which services a request makes talk to each other, with the counters of src/containers/pod/firedrill-traffic.
import { EnvironmentError } from '#util/errors.ts'
import type { ComposeWorld } from '../health.ts'
import { podOf } from '../topology.ts'

/** A service is named by the owner of its network namespace. */
interface Edge {
  readonly caller: string
  readonly callee: string
  readonly port: number
}

interface EdgeCount extends Edge {
  readonly messages: number
}

/** The messages that each pod has sent since its start. */
type ReadCounters = () => Promise<Readonly<{ atMs: number; edges: readonly EdgeCount[] }>>

export interface RequestTraffic {
  readonly requests: number
  /** The messages of one request, without those of an idle stack. A caller that the request does not reach is omitted. */
  readonly edges: readonly EdgeCount[]
  /** The messages on those edges that were attributed to the idle stack, in total. The error is of this order. */
  readonly noise: number
}

/**
 * Nothing else may send requests during the measurement.
 * @param entries the replicas that receive the request
 * @param send sends the request several times, and returns how often
 */
export type TrafficMeter = (entries: readonly string[], send: () => Promise<number>) => Promise<RequestTraffic>

const idleWindowMs = 700
const idOf = ({ caller, callee, port }: Edge): string => `${caller} ${callee} ${port}`

export async function counterReaderOf(world: ComposeWorld): Promise<ReadCounters> {
  const { instances, managedStores = [] } = world.topology
  const owners = instances.filter(({ site, service, networkOwner }) => site !== null && service === networkOwner)
  const names = new Map<string, string>()
  for (const { site, service } of owners)
    for (const address of await world.addressesOf({ site, service: podOf(service) })) names.set(address, service)
  const callers = owners.filter(({ service }) => managedStores.every((store) => store.networkOwner !== service))
  const argv = ['nft', '--numeric', 'list', 'set', 'ip', 'traffic', 'messages']
  return async () => {
    const readings = callers.map(async ({ site, service: caller }) => {
      const { exitCode, stdout } = await world.exec({ site, service: podOf(caller) }, argv)
      if (exitCode !== 0)
        throw new EnvironmentError(
          `this Docker's kernel cannot count the traffic of ${caller}; state "workload" yourself`,
        )
      const counters = [...stdout.matchAll(/([\d.]+) \. \w+ \. (\d+) counter packets (\d+)/g)]
      return counters.map(([, address = '', port, total]) => ({
        caller,
        callee: names.get(address) ?? address,
        port: Number(port),
        messages: Number(total),
      }))
    })
    const edges = (await Promise.all(readings)).flat()
    return { atMs: performance.now(), edges }
  }
}

async function countDuring<Result>(read: ReadCounters, work: () => Promise<Result>) {
  const before = await read()
  const result = await work()
  const after = await read()
  const totals = new Map(before.edges.map((edge) => [idOf(edge), edge.messages]))
  const edges = after.edges.map((edge) => ({ ...edge, messages: edge.messages - (totals.get(idOf(edge)) ?? 0) }))
  return { result, edges, durationMs: after.atMs - before.atMs }
}

/** First observes the idle stack for a few seconds. */
export async function createTrafficMeter(
  read: ReadCounters,
  sleep: (ms: number) => Promise<void>,
): Promise<TrafficMeter> {
  const idle = await Array.fromAsync({ length: 3 }, () => countDuring(read, () => sleep(idleWindowMs)))
  /** Per ms. The median ignores the work of an app that has just started. */
  const idleRateOf = (edge: Edge): number => {
    const rates = idle.map(
      ({ edges, durationMs }) => (edges.find((own) => idOf(own) === idOf(edge))?.messages ?? 0) / durationMs,
    )
    return rates.toSorted((left, right) => left - right)[1]!
  }
  return async (entries, send) => {
    const { result: requests, edges: counted, durationMs } = await countDuring(read, send)
    const edges: EdgeCount[] = []
    let noise = 0
    const reached = new Set(requests === 0 ? [] : entries)
    for (const service of reached)
      for (const edge of counted.filter(({ caller }) => caller === service)) {
        const background = idleRateOf(edge) * durationMs
        noise += background
        if (edge.messages <= background) continue
        edges.push({ ...edge, messages: (edge.messages - background) / requests })
        reached.add(edge.callee)
      }
    return { requests, edges, noise }
  }
}

/** Less than 1, because the idle traffic is an estimate. */
const minMessages = 0.75
/** The long round also reveals a rate limit. */
const rounds = { short: 3, noisy: 20, long: 120 }

function messagesTo(store: string, { edges }: RequestTraffic): number {
  return edges.reduce((sum, { callee, messages }) => sum + (callee === store ? messages : 0), 0)
}

/**
 * Returns those of the stores that every repetition of a request reaches. After a cache miss or a background job, the
 * traffic does not grow with the number of requests, and does not recur in each round.
 * @param measure sends the request up to `count` times
 * @param wanted the measurement ends early, without a result, if the request reaches none of these
 */
export async function findReachedStores(
  stores: readonly string[],
  measure: (count: number) => Promise<RequestTraffic>,
  wanted = stores,
): Promise<readonly string[]> {
  const first = await measure(rounds.short)
  const short = first.noise > 0 ? rounds.noisy : rounds.short
  const results = first.noise > 0 ? [] : [first]
  const remaining = () => stores.filter((store) => results.every((round) => messagesTo(store, round) >= minMessages))
  for (const count of [short, rounds.long, short]) {
    if (!remaining().some((store) => wanted.includes(store))) return []
    results.push(await measure(count))
  }
  const [before, long, after] = results.slice(-3)
  return remaining().filter(
    (store) => 2 * messagesTo(store, long!) >= Math.min(messagesTo(store, before!), messagesTo(store, after!)),
  )
}
