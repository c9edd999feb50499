// Tracks the requests and outages of all load clients in one drill, in bounded memory. Times are in ms on the world's
// monotonic clock.
import type { Operation } from '#schema/load/operation.ts'
import type { Area } from '#schema/topology/sites.ts'
import { formatMs } from '#schema/values.ts'
import { LoadSeries } from './load-series.ts'
import type { ClientsState, OutageState } from './model/state.ts'
import { type ClientOutage, OutageTracker } from './outage-tracker.ts'

/** A client's state counts as unknown if its operations have not been read for this long. */
const staleAfterMs = 4000
/** The length of the recent period whose operations determine whether a client is shown as down, slow or recovering. */
const recentMs = 1000
const ratePoints = 3
const unread: ClientsState = { condition: 'unknown', sinceMs: null, detail: 'Waiting for the load clients' }
const worstFirst = ['down', 'partly-down', 'slow', 'recovering'] as const

/** One area's client of one data set. */
interface Client {
  readonly area: Area
  readonly outages: OutageTracker
  /** The index of its next operation. */
  next: number
  isRunning: boolean
}

/** Describes a client's latest operations. Only the tracker decides whether there is an outage. */
function stateOf({ ongoing, operations, judgedMs, waitingSinceMs }: OutageTracker): ClientsState {
  if (ongoing === undefined) {
    const silentSinceMs = operations.reduce((last, { doneMs }) => Math.max(last, doneMs), waitingSinceMs)
    if (judgedMs - silentSinceMs <= recentMs) return { condition: 'serving', sinceMs: null, detail: '' }
    return { condition: 'slow', sinceMs: waitingSinceMs, detail: 'Requests get no response' }
  }
  const { fromMs: sinceMs, toMs, error } = ongoing
  if (Math.min(operations.at(-1)!.intendedMs, waitingSinceMs) - toMs > recentMs)
    return { condition: 'recovering', sinceMs, detail: 'Requests succeed again' }
  const recent = operations.filter(({ intendedMs, doneMs }) => intendedMs >= sinceMs && doneMs > toMs - recentMs)
  if (!recent.some(({ outcome, intendedMs }) => outcome === 'ok' && intendedMs <= toMs))
    return { condition: 'down', sinceMs, detail: `Every request fails: ${error ?? 'no response'}` }
  if (error === undefined) return { condition: 'slow', sinceMs, detail: 'Requests exceed the latency limit' }
  const names = new Set(
    recent.flatMap((operation) => (operation.error === undefined ? [] : (operation.request ?? operation.kind))),
  )
  const which = names.size === 0 ? '' : ` (${[...names].sort().join(', ')})`
  return { condition: 'partly-down', sinceMs, detail: `Some requests fail${which}: ${error}` }
}

export class ClientHistory {
  /** Null before any load was observed. */
  readonly drill: string | null
  readonly series = new LoadSeries()
  readonly #clients = new Map<string, Client>()

  constructor(drill: string | null) {
    this.drill = drill
  }

  /** @param port identifies the data set */
  clientOf(area: Area, port: number): Client {
    const key = `${area}:${port}`
    if (!this.#clients.has(key))
      this.#clients.set(key, { area, outages: new OutageTracker(), next: 0, isRunning: true })
    return this.#clients.get(key)!
  }

  add({ outages }: Client, operations: readonly Operation[]): void {
    for (const operation of operations.filter(({ probe }) => !probe)) {
      const doneMs = Number(operation.doneNs) / 1e6
      this.series.add(doneMs, operation.outcome === 'ok' ? doneMs - Number(operation.intendedNs) / 1e6 : null)
      outages.add(operation)
    }
  }

  /** The state of one area's clients, or of all. */
  stateAt(nowMs: number, area?: Area): ClientsState {
    if (this.#clients.size === 0) return unread
    const clients = [...this.#clients.values()].filter(
      (client) => client.isRunning && client.area === (area ?? client.area),
    )
    if (clients.length === 0) return { condition: 'idle', sinceMs: null, detail: '' }
    const known = clients.filter(({ outages }) => nowMs - outages.judgedMs < staleAfterMs)
    const states = known.map((client) => ({ ...stateOf(client.outages), area: client.area }))
    const worst = worstFirst.find((condition) => states.some((state) => state.condition === condition))
    if (worst === undefined)
      return known.length < clients.length
        ? unread
        : { condition: 'serving', sinceMs: null, detail: this.#describeRate() }
    const sinceMs = Math.min(...states.flatMap((state) => state.sinceMs ?? []))
    const affected = states.filter(({ condition }) => condition === worst)
    const { detail } = affected[0]!
    if (affected.length === states.length) return { condition: worst, sinceMs, detail }
    const areas = [...new Set(affected.map((state) => state.area))].sort().join(', ')
    return { condition: worst === 'down' ? 'partly-down' : worst, sinceMs, detail: `In ${areas}: ${detail}` }
  }

  /**
   * The outages that have ended, estimated from the clients alone, before the drill assigns them a cause. Overlapping
   * outages are merged, and end when the last client is served again.
   */
  endedOutages(): readonly OutageState[] {
    const all = [...this.#clients.values()].flatMap(({ outages }) => outages.outages)
    const endOf = ({ hasEnded, toMs, servedMs }: ClientOutage): number => (hasEnded ? (toMs + servedMs!) / 2 : Infinity)
    const merged: { fromMs: number; endMs: number; error: string | undefined }[] = []
    for (const outage of all.sort((left, right) => left.fromMs - right.fromMs)) {
      const last = merged.at(-1)
      if (last !== undefined && outage.fromMs <= last.endMs) last.endMs = Math.max(last.endMs, endOf(outage))
      else merged.push({ fromMs: outage.fromMs, endMs: endOf(outage), error: outage.error })
    }
    return merged
      .filter(({ endMs }) => endMs < Infinity)
      .map(({ fromMs, endMs, error }) => ({
        sinceMs: fromMs,
        durationMs: Math.round(endMs - fromMs),
        isEstimate: true,
        cause: null,
        diagnosis: [error === undefined ? 'Requests were slow.' : `Clients saw "${error}".`],
      }))
  }

  #describeRate(): string {
    const { ok, failed, p50Ms } = this.series.view()
    const medianMs = p50Ms.at(-1) ?? null
    // Just after a recovery, the latest points still describe the outage.
    if (medianMs === null || failed.slice(-ratePoints).some((rate) => rate > 0)) return ''
    const rates = ok.slice(-ratePoints)
    const rate = rates.reduce((sum, value) => sum + value, 0) / rates.length
    return `${Math.round(rate)} requests/s, median ${formatMs(medianMs)}`
  }
}
