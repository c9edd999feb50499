// Starts, stops and queries the load clients. `port` selects the data set, by default the first.
import { areasOf } from '#schema/topology/layout.ts'
import { type LoadPlan, loadStatus, type LoadStatus, operation, type Operation } from '#schema/load/operation.ts'
import { type Area, ports } from '#schema/topology/sites.ts'
import { waitUntil } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { DataSet } from '#schema/topology/data-set.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { settleAllOrThrow } from '#util/all-done.ts'

const statusTimeoutMs = 3000
const pollMs = 100
const burstLeadMs = 150
/** Added to the client's operation timeout to allow for slow status responses. */
const graceMs = 5000
/** With this seed, every area sends at least one write. */
const markerPlan = {
  workload: 'set',
  reads: 0,
  rate: 20,
  ramp: undefined,
  durationMs: 250,
  seed: 1,
  probes: false,
} as const

/** @throws the first client's error if any fails to start, after all requests have settled */
export async function startLoad(
  world: RunningWorld,
  from: readonly Area[],
  plan: LoadPlan,
  port: number = ports.control,
): Promise<void> {
  const call = { method: 'POST', path: '/load', port, body: plan, reply: loadStatus, timeoutMs: 5000 } as const
  await settleAllOrThrow(from.map((area) => world.gateway.control(`client.${area}`, call)))
}

/** @returns the number of the last arrival at the former rate. @throws if the client does not respond */
export async function raiseRate(world: RunningWorld, area: Area, rate: number, port: number): Promise<number> {
  const call = { method: 'POST', path: '/load/raise', port, body: { rate }, reply: loadStatus } as const
  return (await world.gateway.control(`client.${area}`, { ...call, timeoutMs: statusTimeoutMs })).planned
}

/** Writes a few `set` keys from each area, which represent the data from before the drill. @throws as `startLoad` does */
export async function writeMarkers(
  world: RunningWorld,
  from: readonly Area[],
  plan: LoadPlan,
  port: number,
): Promise<readonly Operation[]> {
  const body = { ...plan, ...markerPlan }
  const timeoutMs = plan.timeoutMs + graceMs
  const call = { method: 'POST', path: '/markers', port, body, reply: operation.array(), timeoutMs } as const
  return (await Promise.all(from.map((area) => world.gateway.control(`client.${area}`, call)))).flat()
}

/** Starts the probe writes around a fault. A client that does not respond is reported through its missing operations. */
export async function startBurst(
  world: RunningWorld,
  loads: readonly { readonly dataSet: DataSet; readonly runbook: Runbook }[],
  followsFault: boolean,
): Promise<void> {
  if (loads.every(({ runbook }) => runbook.load['probe-writes'] === false)) return
  const call = { method: 'POST', path: '/load/burst', body: {}, reply: loadStatus, timeoutMs: statusTimeoutMs } as const
  const requests = loads.flatMap(({ runbook, dataSet }) =>
    runbook.load.from.map(async (area) =>
      world.gateway.control(`client.${area}`, { ...call, port: dataSet.controlPort }),
    ),
  )
  await Promise.allSettled(requests)
  // Let the probe writes run briefly before the fault, unless it directly follows another fault.
  if (!followsFault) await world.sleep(burstLeadMs)
}

/**
 * Stops the load of any drill and waits for operations in flight. Does nothing if there is no load.
 * @throws Error if a client does not respond or does not finish within its plan's timeout
 */
export async function stopLoad(
  world: RunningWorld,
  from: readonly Area[],
  port: number = ports.control,
): Promise<void> {
  await Promise.all(from.map((area) => stopIn(world, area, port)))
}

async function stopIn(world: RunningWorld, area: Area, port: number): Promise<void> {
  const call = { path: '/load', port, reply: loadStatus, timeoutMs: statusTimeoutMs } as const
  const status = await world.gateway.control(`client.${area}`, { method: 'DELETE', ...call })
  const withinMs = status.timeoutMs + graceMs
  const poll = async (): Promise<readonly string[]> => {
    const { running, inFlight } = await clientOf(world, area, port).status()
    return running ? [`${inFlight} operations are still in flight`] : []
  }
  const [left] = status.running ? await waitUntil(poll, withinMs, new AbortController().signal, undefined, pollMs) : []
  if (left !== undefined) throw new Error(`client.${area} did not stop its load within ${withinMs} ms: ${left}`)
}

/** Returns the areas whose client is generating load. */
export async function loadedAreas(
  world: RunningWorld,
  among: readonly Area[] = areasOf(world.topology),
  port: number = ports.control,
): Promise<readonly Area[]> {
  const statuses = await Promise.all(among.map((area) => clientOf(world, area, port).status()))
  return among.filter((_, index) => statuses[index]!.running)
}

/** Completed operations, in order of completion. */
export interface OperationsPage {
  /** ID of the client's operation log. */
  readonly run: string
  readonly operations: readonly Operation[]
  /** `next` is the index after this page; `end` is the index after the whole log. */
  readonly next: number
  readonly end: number
  /** True if the client has dropped the requested operations. `next` is then the oldest available index. */
  readonly dropped: boolean
}

/** API of one load client. Every method rejects if the client does not respond. */
export interface ClientAccess {
  operations(from: number): Promise<OperationsPage>
  status(): Promise<LoadStatus>
  endAt(drill: string, untilNs: bigint): Promise<unknown>
}

export function clientOf(world: RunningWorld, area: Area, port: number): ClientAccess {
  const host = `client.${area}`
  const call = { port, reply: loadStatus, timeoutMs: statusTimeoutMs } as const
  return {
    operations: (from) => fetchOperations(world, area, from, port),
    status: () => world.gateway.control(host, { ...call, method: 'GET', path: '/load' }),
    endAt: (drill, untilNs) => {
      const body = { drill, untilNs: untilNs.toString() }
      return world.gateway.control(host, { ...call, method: 'POST', path: '/load/end', body })
    },
  }
}

/** Fetches a page of completed operations from index `from`. The page is empty if `from` is outside the log. */
export async function fetchOperations(
  world: RunningWorld,
  area: Area,
  from: number,
  port: number = ports.control,
): Promise<OperationsPage> {
  const response = await world.gateway.get(`client.${area}`, port, `/operations?from=${from}`, 5000)
  const { status, headers, body } = response
  const run = headers['x-run']
  const [first, next, end] = ['x-first', 'x-next', 'x-end'].map((name) => Number(headers[name] ?? Number.NaN))
  if (typeof run !== 'string' || first === undefined || next === undefined || end === undefined || Number.isNaN(end))
    throw new Error(`client.${area} returned ${status}: ${body.slice(0, 200)}`)
  const nothing = { run, operations: [], end }
  if (status === 410) return { ...nothing, next: first, dropped: true }
  // The log is shorter than before, so the client was restarted or received a new plan.
  if (status === 400) return { ...nothing, next: 0, dropped: false }
  if (status !== 200) throw new Error(`client.${area} returned ${status}: ${body.slice(0, 200)}`)
  const lines = body.split('\n').filter((line) => line !== '')
  if (lines.length !== next - from)
    throw new Error(`client.${area} returned ${lines.length} lines for operations ${from} to ${next - 1}`)
  return { run, operations: lines.map((line) => operation.parse(JSON.parse(line))), next, end, dropped: false }
}
