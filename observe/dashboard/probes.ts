// The probes that the dashboard repeats. Each has its own timeout, so an unresponsive component does not delay the others.
import { z } from 'zod'
import { busReply } from '#protocol/bus.ts'
import { loadStatus, type LoadStatus, type Operation } from '#protocol/operation.ts'
import type { Area, Region } from '#protocol/sites.ts'
import { eventsReply, type TimelineEvent } from '#protocol/timeline.ts'
import { clockReply, counters, fenceState, ledgerReply, linksReply } from '#protocol/wan.ts'
import type { FenceState, LedgerEntry, LinksReply } from '#protocol/wan.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { readDormantTargets } from '#world/view/sizes.ts'
import { fetchOperations } from '#drill/load.ts'
import { getFromSite } from '#world/view/site-http.ts'
import { queryController } from '#world/view/query-status.ts'
import { dataSetViews } from '#world/view/by-data-set.ts'
import { currentEpoch } from '#world/view/conditions.ts'
import { electorateOf } from '#protocol/layout.ts'
import type { DataSetState } from './model/state.ts'
import type { AppObservation } from './observed.ts'

export const probeTimeoutMs = 1500
/** Requested only to read the permit header, which the gate adds to every response. */
const missingOrderPath = '/orders/00000000-0000-4000-8000-000000000000'
const readyReply = z.object({ reason: z.string() })

export async function probeApp(world: RunningWorld, region: Region): Promise<AppObservation> {
  const host = `gate.${region}`
  const ready = async (path: string): Promise<AppObservation['reads']> => {
    const { status, body } = await getFromSite(world, host, 'app', path, probeTimeoutMs)
    return { status, reason: readyReply.parse(JSON.parse(body)).reason }
  }
  // This header stops the gate from forwarding the request to another region.
  const forwarded = { 'x-firedrill-forwarded': 'dashboard' }
  const [reads, writes, order, relay] = await Promise.all([
    ready('/readyz'),
    ready('/readyz?for=writes'),
    getFromSite(world, host, 'app', missingOrderPath, probeTimeoutMs, forwarded),
    world.gateway
      .control(host, { method: 'GET', path: '/bus', timeoutMs: probeTimeoutMs, reply: busReply })
      .then((bus) => bus.relay.behindMs)
      .catch(() => null),
  ])
  const isPermitted = order.status !== 503 && order.headers['x-firedrill-permit'] !== 'none'
  return { reads, writes, isPermitted, relayBehindMs: relay }
}

/** Returns the state of each data set by name. Empty in a world with a single data set. */
export async function probeDataSets(world: RunningWorld): Promise<Readonly<Record<string, DataSetState>>> {
  const views = dataSetViews(world)
  if (views.length === 1) return {}
  const entries = views.map(async (view) => [view.dataSet.name, await probeDataSet(view)] as const)
  return Object.fromEntries(await Promise.all(entries))
}

async function probeDataSet(view: RunningWorld): Promise<DataSetState> {
  const answers = electorateOf(view.topology).map(async (region) => {
    const status = await queryController(view, region, probeTimeoutMs).catch(() => null)
    return [region, status] as const
  })
  const record = currentEpoch({ controllers: Object.fromEntries(await Promise.all(answers)) })
  const primary = record?.primary ?? null
  const ready =
    primary === null
      ? null
      : await getFromSite(view, `gate.${primary}`, 'app', '/readyz?for=writes', probeTimeoutMs).catch(() => null)
  return {
    home: view.topology.home,
    primary,
    epoch: record?.epoch ?? null,
    state: record?.state ?? null,
    takesWrites: ready?.status === 200,
  }
}

export interface WanObservation {
  readonly links: LinksReply
  readonly fence: FenceState
  readonly dormant: readonly Target[]
  readonly ledger: readonly LedgerEntry[]
  readonly bytes: ReadonlyMap<string, number>
  readonly nowNs: bigint
  /** This host's wall time minus the world's monotonic time, taken at the midpoint of the request. */
  readonly clockOffsetMs: number
}

export async function probeWan(world: RunningWorld): Promise<WanObservation> {
  const get = { method: 'GET', timeoutMs: probeTimeoutMs } as const
  const [links, fence, ledger, counted, clock, dormant] = await Promise.all([
    world.gateway.wan({ ...get, path: '/links', reply: linksReply }),
    world.gateway.wan({ ...get, path: '/fence', reply: fenceState }),
    world.gateway.wan({ ...get, path: '/ledger', reply: ledgerReply }),
    world.gateway.wan({ ...get, path: '/counters', reply: counters }),
    readClock(world),
    readDormantTargets(world),
  ])
  const bytes = new Map<string, number>()
  for (const each of counted.links) {
    const key = `${each.from}>${each.to}`
    bytes.set(key, (bytes.get(key) ?? 0) + each.bytes)
  }
  return { links, fence, dormant, ledger: ledger.entries, bytes, nowNs: BigInt(counted.atNs), ...clock }
}

async function readClock(world: RunningWorld): Promise<{ readonly clockOffsetMs: number }> {
  const beforeMs = Date.now()
  const { monotonicNs } = await world.gateway.wan({
    method: 'GET',
    path: '/clock',
    reply: clockReply,
    timeoutMs: probeTimeoutMs,
  })
  const middleMs = (beforeMs + Date.now()) / 2
  return { clockOffsetMs: middleMs - Number(BigInt(monotonicNs) / 1000n) / 1000 }
}

export function probeLoad(world: RunningWorld, area: Area): Promise<LoadStatus> {
  return world.gateway.control(`client.${area}`, {
    method: 'GET',
    path: '/load',
    timeoutMs: probeTimeoutMs,
    reply: loadStatus,
  })
}

/** Polls the events of a controller or agent. Event numbers are per data set, and reset to 0 when the process restarts. */
export class EventFollower {
  readonly #host: string
  /** The next event number, by data set. */
  readonly #next = new Map<string, number>()

  constructor(host: string) {
    this.#host = host
  }

  /** Returns new events. A data set that does not respond is skipped. */
  async fetch(views: readonly RunningWorld[]): Promise<readonly TimelineEvent[]> {
    const fetched = await Promise.all(views.map((view) => this.#fetchOf(view).catch(() => [])))
    return fetched.flat()
  }

  async #fetchOf({ dataSet, gateway }: RunningWorld): Promise<readonly TimelineEvent[]> {
    const from = this.#next.get(dataSet.name) ?? 0
    const call = { method: 'GET', path: `/events?from=${from}`, reply: eventsReply, timeoutMs: probeTimeoutMs } as const
    const { next, events } = await gateway.control(this.#host, call)
    this.#next.set(dataSet.name, next < from ? 0 : next)
    return events
  }
}

/** Polls a client's operations. Their numbers reset to 0 when the client restarts or gets a new load plan. */
export class OperationFollower {
  #next: number | null = null

  /** Returns the operations completed since the last call. The first call only records the current position. */
  async operations(world: RunningWorld, area: Area, done: number): Promise<readonly Operation[]> {
    if (this.#next === null) {
      this.#next = done
      return []
    }
    if (done < this.#next) this.#next = 0
    if (done === this.#next) return []
    const { operations, next } = await fetchOperations(world, area, this.#next)
    this.#next = next
    return operations
  }

  /** Skips the operations that completed while polling was paused. */
  skip(): void {
    this.#next = null
  }
}
