// The experience of all load clients in one drill, in bounded memory. Times are in ms on the world's monotonic clock.
import { maxLiveOutages } from '#schema/live-drill.ts'
import type { LoadStatus, Operation } from '#schema/operation.ts'
import type { Area } from '#schema/sites.ts'
import { formatMs } from '#schema/values.ts'
import { policy } from '#harness/policy.ts'
import { ClientHealth, type Health, type Outcome } from './client-health.ts'
import { LoadSeries } from './load-series.ts'
import type { ClientsState, OutageState } from './model/state.ts'

/** A client whose operations were last read longer ago is in an unknown state. */
const staleAfterMs = 4000
const maxErrorLength = 120
const ratePoints = 3
const unread = { condition: 'unknown', detail: 'Waiting for the load clients' } as const

/** One area's client of one data set. */
interface Client {
  readonly area: Area
  readonly health: ClientHealth
  /** The index of its next operation. */
  next: number
  status: Pick<LoadStatus, 'running' | 'inFlight'>
  /** All operations until this time have been added. */
  readAtMs: number
}

/** Failures without a good window between them, by scheduled time. */
interface FailureRun {
  fromMs: number
  toMs: number
  count: number
  /** The first success of a later request. */
  recovery?: Outcome | undefined
  readonly error: string
}

function toOutcome({ request, kind, intendedNs, doneNs, outcome, reason }: Operation): Outcome {
  return {
    request: request ?? kind,
    intendedMs: Number(intendedNs) / 1e6,
    doneMs: Number(doneNs) / 1e6,
    error: outcome === 'ok' ? null : (reason ?? outcome).slice(0, maxErrorLength),
  }
}

const isFailing = ({ condition }: Pick<ClientsState, 'condition'>): boolean =>
  condition === 'down' || condition === 'partly-down'

export class ClientHistory {
  /** Null before any load was observed. */
  readonly drill: string | null
  readonly series = new LoadSeries()
  readonly #clients = new Map<string, Client>()
  #runs: FailureRun[] = []
  #latest: Omit<ClientsState, 'detail'> = { condition: 'idle', sinceMs: null }

  constructor(drill: string | null) {
    this.drill = drill
  }

  /** @param port identifies the data set */
  clientOf(area: Area, port: number): Client {
    const key = `${area}:${port}`
    const status = { running: true, inFlight: 0 }
    if (!this.#clients.has(key))
      this.#clients.set(key, { area, health: new ClientHealth(), next: 0, status, readAtMs: -Infinity })
    return this.#clients.get(key)!
  }

  add({ health }: Client, operations: readonly Operation[]): void {
    for (const operation of operations) {
      const outcome = toOutcome(operation)
      const { doneMs, intendedMs, error } = outcome
      if (!operation.probe) this.series.add(doneMs, error === null ? doneMs - intendedMs : null)
      // A request that was never sent says nothing about the service.
      if (operation.shed) continue
      health.add(outcome)
      if (error !== null) this.#addFailure(intendedMs, error)
      else this.#addSuccess(outcome)
    }
  }

  /** The condition of one area's clients, or of all. */
  healthAt(nowMs: number, area?: Area): Omit<ClientsState, 'sinceMs'> {
    const running = [...this.#clients.values()].filter(({ status }) => status.running)
    const clients = running.filter((client) => area === undefined || client.area === area)
    if (this.#clients.size === 0) return unread
    if (clients.length === 0) return { condition: 'idle', detail: '' }
    const known = clients.filter(({ readAtMs }) => nowMs - readAtMs < staleAfterMs)
    const states = known.map((client) => ({ ...client.health.at(client.readAtMs, client.status.inFlight), client }))
    if (known.length > 0 && states.every(({ condition }) => condition === 'down'))
      return { condition: 'down', detail: states[0]!.detail }
    const describe = (affected: readonly (Health & { client: Client })[]): string => {
      const areas = [...new Set(affected.map(({ client }) => client.area))].sort().join(', ')
      return affected.length === states.length ? affected[0]!.detail : `In ${areas}: ${affected[0]!.detail}`
    }
    if (states.some(isFailing)) return { condition: 'partly-down', detail: describe(states.filter(isFailing)) }
    const slow = states.filter(({ condition }) => condition === 'slow')
    if (slow.length > 0) return { condition: 'slow', detail: describe(slow) }
    if (known.length < clients.length) return unread
    return { condition: 'serving', detail: this.#describeRate() }
  }

  headlineAt(nowMs: number): ClientsState {
    const health = this.healthAt(nowMs)
    const { condition } = health
    if (condition !== this.#latest.condition) this.#latest = { condition, sinceMs: nowMs }
    const run = this.#runs.at(-1)
    return { ...health, sinceMs: isFailing(health) && run !== undefined ? run.fromMs : this.#latest.sinceMs }
  }

  /** Estimates from the first failure to the next success. They are known before a drill can measure the outages. */
  endedOutagesAt(nowMs: number): readonly OutageState[] {
    const health = this.healthAt(nowMs)
    const mayContinue = isFailing(health) || health.condition === 'unknown'
    return (mayContinue ? this.#runs.slice(0, -1) : this.#runs)
      .filter(({ count, recovery }) => count >= policy.minFailures && recovery !== undefined)
      .map(({ fromMs, recovery, error }) => ({
        sinceMs: fromMs,
        durationMs: Math.round(recovery!.doneMs - fromMs),
        isEstimate: true,
        cause: null,
        diagnosis: [`Clients saw "${error}".`],
      }))
  }

  #addFailure(atMs: number, error: string): void {
    // At a low rate, or while the client backs off, the failures of one outage are far apart.
    const continues = ({ toMs, recovery }: FailureRun): boolean =>
      atMs < toMs + policy.windowMs || recovery === undefined
    const run = this.#runs.findLast((earlier) => atMs > earlier.fromMs - policy.windowMs && continues(earlier))
    if (run === undefined) {
      const runs = [...this.#runs, { fromMs: atMs, toMs: atMs, count: 1, error }]
      this.#runs = runs.sort((left, right) => left.fromMs - right.fromMs).slice(-maxLiveOutages)
      return
    }
    run.fromMs = Math.min(run.fromMs, atMs)
    run.toMs = Math.max(run.toMs, atMs)
    run.count += 1
    // A request that was in flight at the recovery may still time out.
    if (run.recovery !== undefined && atMs > run.recovery.doneMs) run.recovery = undefined
  }

  #addSuccess(success: Outcome): void {
    const run = this.#runs.findLast(({ toMs }) => toMs < success.intendedMs)
    if (run !== undefined) run.recovery ??= success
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
