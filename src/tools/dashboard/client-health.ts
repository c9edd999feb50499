// Decides from the latest operations whether one load client is served. The verdict needs windows of 3 s, which is too
// slow for a headline. Times are in ms on the world's monotonic clock.
import { percentile } from '#harness/measure/incidents/service.ts'
import { policy } from '#harness/policy.ts'

export interface Outcome {
  /** `write`, `read`, or the name of an HTTP request. */
  readonly request: string
  readonly intendedMs: number
  readonly doneMs: number
  /** Null if it succeeded. */
  readonly error: string | null
}

export interface Health {
  readonly condition: 'serving' | 'slow' | 'partly-down' | 'down'
  /** Empty while it is serving. */
  readonly detail: string
}

/** Longer than a poll, so that even a single failure is displayed. */
const holdMs = 400
/** After this many relapses, a success no longer shows that the outage is over. */
const maxRelapses = 3
const sampleSize = { usual: 21, latest: 5 }
/** Requests are slow if their median latency exceeds the baseline by both this factor and this margin. */
const slowFrom = { factor: 2, addedMs: 200 }
const silentAfterMs = 1000

/** The operations of one kind of request. */
class RequestHealth {
  /** By scheduled time, because a timeout is reported after later successes. */
  newest: Outcome | null = null
  failure: Outcome | null = null
  #recoveredMs = -Infinity
  #relapses = 0
  readonly #usualMs: number[] = []
  #latestMs: readonly number[] = []

  add(outcome: Outcome): void {
    const wasFailing = this.isFailing
    if (outcome.intendedMs >= (this.newest?.intendedMs ?? -Infinity)) this.newest = outcome
    if (outcome.error === null) {
      const latencyMs = outcome.doneMs - outcome.intendedMs
      if (this.#usualMs.length < sampleSize.usual) this.#usualMs.push(latencyMs)
      this.#latestMs = [...this.#latestMs, latencyMs].slice(-sampleSize.latest)
      if (wasFailing && !this.isFailing) this.#recoveredMs = outcome.doneMs
    } else if (this.isFailing || outcome.intendedMs > this.#recoveredMs) {
      const isRelapse = this.failedWithin(policy.windowMs, outcome.doneMs)
      if (!wasFailing) this.#relapses = isRelapse ? this.#relapses + 1 : 0
      // Continuous failures are no longer intermittent.
      else if (outcome.doneMs - this.#recoveredMs > policy.windowMs) this.#relapses = 0
      this.failure = outcome
    }
  }

  get isFailing(): boolean {
    return this.newest !== null && this.newest.error !== null
  }

  get isIntermittent(): boolean {
    return this.#relapses >= maxRelapses
  }

  get recoveredMs(): number {
    return this.#recoveredMs
  }

  failedWithin(agoMs: number, nowMs: number): boolean {
    return this.failure !== null && nowMs - this.failure.doneMs < agoMs
  }

  describeSlowness(): string | null {
    const usualMs = percentile(this.#usualMs, 0.5) ?? 0
    const latestMs = percentile(this.#latestMs, 0.5) ?? 0
    const limitMs = Math.max(slowFrom.factor * usualMs, usualMs + slowFrom.addedMs)
    if (latestMs <= limitMs) return null
    return `Requests take ${Number(latestMs.toPrecision(2))} ms instead of ${Math.ceil(usualMs)} ms`
  }
}

export class ClientHealth {
  readonly #requests = new Map<string, RequestHealth>()
  #lastDoneMs = Infinity
  #lastSuccessMs = -Infinity
  #isTotal = false

  /** Call it in order of completion. */
  add(outcome: Outcome): void {
    if (!this.#requests.has(outcome.request)) this.#requests.set(outcome.request, new RequestHealth())
    this.#requests.get(outcome.request)!.add(outcome)
    this.#lastDoneMs = outcome.doneMs
    if (outcome.error === null) this.#lastSuccessMs = outcome.doneMs
  }

  /** @param inFlight the number of requests that await a response */
  at(nowMs: number, inFlight: number): Health {
    const requests = [...this.#requests.values()]
    const recoveredMs = Math.max(...requests.map((request) => request.recoveredMs))
    // A rare request is presumed to have recovered with the others, until it fails again.
    const isDown = ({ isFailing, failure }: RequestHealth): boolean =>
      failure !== null && failure.doneMs > (isFailing ? recoveredMs : this.#lastSuccessMs)
    const failing = requests.filter(
      (request) => isDown(request) || request.failedWithin(request.isIntermittent ? policy.windowMs : holdMs, nowMs),
    )
    if (failing.length === 0) this.#isTotal = false
    if (failing.length > 0) {
      // A recovery does not pass through "partly down" unless failures continue after it.
      const isRecovering = this.#isTotal && !requests.some((request) => isDown(request) || request.isIntermittent)
      // An overloaded service refuses the newest requests while it still completes older ones.
      const isCompleting = nowMs - this.#lastSuccessMs < holdMs
      const areAllFailing = requests.every(({ isFailing, isIntermittent }) => isFailing && !isIntermittent)
      this.#isTotal = isRecovering || (areAllFailing && !isCompleting)
      const names = failing.map(({ failure }) => failure!.request).join(', ')
      const { error } = failing[0]!.failure!
      if (this.#isTotal) return { condition: 'down', detail: `Every request fails: ${error}` }
      return { condition: 'partly-down', detail: `Some requests fail (${names}): ${error}` }
    }
    if (inFlight > 2 && nowMs - this.#lastDoneMs > silentAfterMs)
      return { condition: 'slow', detail: 'Requests get no response' }
    const [slowness] = requests.flatMap((request) => request.describeSlowness() ?? [])
    return slowness === undefined ? { condition: 'serving', detail: '' } : { condition: 'slow', detail: slowness }
  }
}
