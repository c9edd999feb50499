// The looks at a world that the dashboard repeats, each of one thing and with a limit of its own, so that what is dead holds up nothing.
import { z } from 'zod'
import { busReply } from '#protocol/bus.ts'
import { loadStatus, type LoadStatus, type Operation } from '#protocol/operation.ts'
import type { Area, Region } from '#protocol/sites.ts'
import { eventsReply, type TimelineEvent } from '#protocol/timeline.ts'
import { clockReply, counters, fenceState, ledgerReply, linksReply } from '#protocol/wan.ts'
import type { FenceState, LedgerEntry, LinksReply } from '#protocol/wan.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { dormantOf } from '#world/view/sizes.ts'
import { fetchOperations } from '#drill/load.ts'
import { getFromSite } from '#world/view/site-http.ts'
import { askController } from '#world/view/ask.ts'
import { byDataSet } from '#world/view/by-data-set.ts'
import { currentEpoch } from '#world/view/conditions.ts'
import { electorateOf } from '#protocol/layout.ts'
import type { DataSetState } from './model/state.ts'
import type { AppSeen } from './observed.ts'

export const timeoutMs = 1500
/** Nobody has this order: what is asked is whether the gate has a permit, which it says beside any answer. */
const nobodysOrder = '/orders/00000000-0000-4000-8000-000000000000'
const readyReply = z.object({ reason: z.string() })

export async function lookAtApp(world: RunningWorld, region: Region): Promise<AppSeen> {
  const host = `gate.${region}`
  const ready = async (path: string): Promise<AppSeen['reads']> => {
    const { status, body } = await getFromSite(world, host, 'app', path, timeoutMs)
    return { status, reason: readyReply.parse(JSON.parse(body)).reason }
  }
  // An order that another gate sent on is not sent on again.
  const forwarded = { 'x-firedrill-forwarded': 'dashboard' }
  const [reads, writes, order, relay] = await Promise.all([
    ready('/readyz'),
    ready('/readyz?for=writes'),
    getFromSite(world, host, 'app', nobodysOrder, timeoutMs, forwarded),
    world.gateway
      .control(host, { method: 'GET', path: '/bus', timeoutMs, reply: busReply })
      .then((bus) => bus.relay.behindMs)
      .catch(() => null),
  ])
  const isPermitted = order.status !== 503 && order.headers['x-firedrill-permit'] !== 'none'
  return { reads, writes, isPermitted, relayBehindMs: relay }
}

/** One after another of a world's data sets; none where there is but one. */
export async function lookAtDataSets(world: RunningWorld): Promise<Readonly<Record<string, DataSetState>>> {
  const views = byDataSet(world)
  if (views.length === 1) return {}
  const seen = views.map(async (view) => [view.dataSet.name, await lookAtDataSet(view)] as const)
  return Object.fromEntries(await Promise.all(seen))
}

async function lookAtDataSet(view: RunningWorld): Promise<DataSetState> {
  const answers = electorateOf(view.topology).map(async (region) => {
    const status = await askController(view, region, timeoutMs).catch(() => null)
    return [region, status] as const
  })
  const record = currentEpoch({ controllers: Object.fromEntries(await Promise.all(answers)) })
  const primary = record?.primary ?? null
  const ready =
    primary === null
      ? null
      : await getFromSite(view, `gate.${primary}`, 'app', '/readyz?for=writes', timeoutMs).catch(() => null)
  return {
    home: view.topology.home,
    primary,
    epoch: record?.epoch ?? null,
    state: record?.state ?? null,
    takesWrites: ready?.status === 200,
  }
}

export interface WanSeen {
  readonly links: LinksReply
  readonly fence: FenceState
  readonly dormant: readonly Target[]
  readonly ledger: readonly LedgerEntry[]
  readonly bytes: ReadonlyMap<string, number>
  readonly nowNs: bigint
  /** Of this host, in the middle of reading the world's clock. */
  readonly clockOffsetMs: number
}

export async function lookAtWan(world: RunningWorld): Promise<WanSeen> {
  const get = { method: 'GET', timeoutMs } as const
  const [links, fence, ledger, counted, clock, dormant] = await Promise.all([
    world.gateway.wan({ ...get, path: '/links', reply: linksReply }),
    world.gateway.wan({ ...get, path: '/fence', reply: fenceState }),
    world.gateway.wan({ ...get, path: '/ledger', reply: ledgerReply }),
    world.gateway.wan({ ...get, path: '/counters', reply: counters }),
    readClock(world),
    dormantOf(world),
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
  const { monotonicNs } = await world.gateway.wan({ method: 'GET', path: '/clock', reply: clockReply, timeoutMs })
  const middleMs = (beforeMs + Date.now()) / 2
  return { clockOffsetMs: middleMs - Number(BigInt(monotonicNs) / 1000n) / 1000 }
}

export function lookAtLoad(world: RunningWorld, area: Area): Promise<LoadStatus> {
  return world.gateway.control(`client.${area}`, { method: 'GET', path: '/load', timeoutMs, reply: loadStatus })
}

/** Follows the events of a controller or an agent. Each data set counts its own, from 0 again after a restart. */
export class FollowedEvents {
  readonly #host: string
  /** By data set. */
  readonly #next = new Map<string, number>()

  constructor(host: string) {
    this.#host = host
  }

  /** Those that were not fetched before. A data set that does not answer hides nothing of the others. */
  async fetch(views: readonly RunningWorld[]): Promise<readonly TimelineEvent[]> {
    const fetched = await Promise.all(views.map((view) => this.#fetchOf(view).catch(() => [])))
    return fetched.flat()
  }

  async #fetchOf({ dataSet, gateway }: RunningWorld): Promise<readonly TimelineEvent[]> {
    const from = this.#next.get(dataSet.name) ?? 0
    const call = { method: 'GET', path: `/events?from=${from}`, reply: eventsReply, timeoutMs } as const
    const { next, events } = await gateway.control(this.#host, call)
    this.#next.set(dataSet.name, next < from ? 0 : next)
    return events
  }
}

/** Follows the operations of a client, which are counted from 0 again when its process, or its plan, begins again. */
export class FollowedOperations {
  #next: number | null = null

  /** Operations that ended since the last call; the first call only finds out where the end is. */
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

  /** What was missed while nobody looked is not fetched later. */
  skip(): void {
    this.#next = null
  }
}
