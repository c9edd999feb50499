// Routes each write to the local app or to another region's gate, or rejects it, and delays it while the route is
// undecided. A local write is retried only if it was definitely not applied.
import type { Region } from '#schema/topology/sites.ts'
import { createCommandCaller } from '#services/shared/procedure.ts'
import type { ForwardResult, WriteResponse, GateCommands, Steps } from './gate-commands.ts'
import type { Authority } from './authority.ts'
import {
  acceptDrain,
  routeWrite,
  forwardingGraceMs,
  isDraining,
  isSuperseded,
  type WriteRoute,
  type Drain,
  type DrainRequest,
} from './drain.ts'

/** Every write gets a response within this time, even if its outcome is `unknown`. */
export const writeTimeoutMs = 2500
/** Maximum time that a write is delayed. The rest of the write timeout is reserved for the commit. */
const maxDelayMs = 2000
/** Maximum time that a gate delays a write forwarded by another gate. */
export const maxForwardedDelayMs = 1000
/** Pause between forwarding attempts. */
const pauseMs = 20
/** A write waits for a primary only if the region was ready this recently, which suggests a failover in progress. */
const recentlyReadyMs = 3000
const maxAttempts = 4
/** Interval at which Postgres is polled for a promotion while forwarded writes are waiting. */
const pollIntervalMs = 25

export interface WriteAttempt {
  readonly answer: WriteResponse
  /** Nothing was done: the write may be tried again. */
  readonly isUntouched: boolean
}

/** Times are ms of the process's monotonic clock. */
export interface WritePathContext<Write> {
  readonly nowMs: () => number
  readonly authority: () => Authority
  readonly isReady: () => boolean
  /** Whether Postgres accepts writes, even though its standbys may not have connected yet. */
  readonly isPromoted: () => boolean
  readonly poll: () => Steps<Write, void>
  readonly writeHere: (write: Write, deadlineMs: number) => Steps<Write, WriteAttempt>
  readonly refuse: (reason: string) => WriteResponse
  /** Lets Postgres accept writes again after a drain. */
  readonly reopen: () => void
  readonly start: (steps: Steps<Write, void>) => void
  readonly wake: () => void
  readonly decided: (decision: string, kind: string) => void
}

export class WritePath<Write> {
  readonly #facts: WritePathContext<Write>
  readonly #io = createCommandCaller<GateCommands<Write>>()
  #drain: Drain | null = null
  #movedUntilMs = 0
  #lastReadyMs = Number.NEGATIVE_INFINITY
  #nextPollMs = Number.NEGATIVE_INFINITY

  constructor(facts: WritePathContext<Write>) {
    this.#facts = facts
  }

  /** Returns null if the request is stale. */
  beginDrain(request: DrainRequest): Drain | null {
    const drain = acceptDrain(this.#facts.authority(), request, this.#facts.nowMs())
    if (drain !== null) this.#drain = drain
    return drain
  }

  endDrain(): void {
    this.#drain = null
    this.#facts.reopen()
  }

  get drain(): Drain | null {
    return this.#drain
  }

  /** Starts the forwarding grace period after another region became the write region. */
  movedAway(cacheLifetimeMs = 0): void {
    this.#movedUntilMs = this.#facts.nowMs() + forwardingGraceMs + cacheLifetimeMs
  }

  /** Call this whenever authority or readiness changes. */
  noteFacts(): void {
    if (this.#drain !== null && isSuperseded(this.#facts.authority(), this.#drain)) this.endDrain()
    if (this.#facts.isReady()) this.#lastReadyMs = this.#facts.nowMs()
  }

  route(): WriteRoute {
    return routeWrite(this.#facts.authority(), this.#drain, this.#movedUntilMs, this.#facts.nowMs())
  }

  /** Target region of the current drain; null if there is no drain. */
  drainingTo(): Region | null {
    const isInProgress = isDraining(this.#facts.authority(), this.#drain, this.#facts.nowMs())
    return isInProgress ? (this.#drain?.request.forwardTo ?? null) : null
  }

  /** @param holdMs for a write forwarded by another gate, how long to wait for this region to be ready; otherwise 0 */
  *pass(write: Write, holdMs: number): Steps<Write, WriteResponse> {
    const arrivedMs = this.#facts.nowMs()
    const deadlineMs = arrivedMs + writeTimeoutMs
    if (holdMs > 0) return yield* this.#passHandedOver(write, arrivedMs + holdMs, deadlineMs)
    const keepUntilMs = arrivedMs + maxDelayMs
    const { decided, refuse, writeHere } = this.#facts
    for (let tries = 1; ; tries += 1) {
      const route = this.route()
      decided('door', route.kind)
      if (route.kind === 'elsewhere') return refuse(`writes go to region ${route.primary}`)
      if (route.kind === 'hold') {
        yield* this.#keep(route, keepUntilMs)
        if (this.route().kind === 'hold') return refuse('the region did not get its next epoch in time')
      } else if (route.kind === 'forward') {
        const answer = yield* this.#handOver(write, route.to, Math.min(route.untilMs, keepUntilMs), deadlineMs)
        if (answer !== null) return answer
      } else {
        const { answer, isUntouched } = yield* writeHere(write, deadlineMs)
        if (!isUntouched || tries >= maxAttempts || !(yield* this.#mayTryAgain(keepUntilMs))) return answer
      }
    }
  }

  *#passHandedOver(write: Write, endMs: number, deadlineMs: number): Steps<Write, WriteResponse> {
    const { nowMs, isReady, isPromoted, poll, refuse, writeHere } = this.#facts
    const mayGo = (): boolean => this.route().kind === 'open' && (isReady() || isPromoted())
    // Send writes right after the promotion. Waiting inside Postgres, they commit as soon as the quorum forms.
    while (!mayGo() && nowMs() < endMs) {
      // If every waiting write polled, the gate and Postgres would be busy throughout the promotion.
      if (nowMs() >= this.#nextPollMs) {
        this.#nextPollMs = nowMs() + pollIntervalMs
        yield* poll()
      }
      yield* this.#io('until', mayGo, Math.min(pollIntervalMs, Math.ceil(endMs - nowMs())))
    }
    const route = this.route()
    if (route.kind !== 'open')
      return refuse(`this region cannot accept the forwarded write (routing state: ${route.kind})`)
    return (yield* writeHere(write, deadlineMs)).answer
  }

  /** Returns null if the route has changed and the write was definitely not applied. */
  *#handOver(write: Write, to: Region, untilMs: number, deadlineMs: number): Steps<Write, WriteResponse | null> {
    const { nowMs, refuse } = this.#facts
    const isStillTo = (): boolean => {
      const route = this.route()
      return route.kind === 'forward' && route.to === to
    }
    let maybeDone = false
    for (let leftMs = untilMs - nowMs(); leftMs > 0 && isStillTo(); leftMs = untilMs - nowMs()) {
      // The idempotency key makes retries safe.
      const handed = yield* this.#forward(write, to, Math.max(1, Math.min(maxForwardedDelayMs, leftMs)), deadlineMs)
      if (handed.kind === 'answered') return handed.answer
      if (handed.kind === 'lost') maybeDone = true
      yield* this.#io('pause', pauseMs)
    }
    if (!maybeDone) return isStillTo() ? refuse(`region ${to} did not become the write region in time`) : null
    for (let tries = 1; tries <= maxAttempts && this.route().kind === 'open'; tries += 1) {
      const { answer, isUntouched } = yield* this.#facts.writeHere(write, deadlineMs)
      // A local failure says nothing about the forwarded copy.
      if (answer.status < 500) return answer
      // Postgres may not have released the drain's lock yet.
      if (!isUntouched || !(yield* this.#mayTryAgain(untilMs))) break
    }
    return unknown(`the write was forwarded to region ${to}, but the response was lost`)
  }

  /** Stops waiting when a switchover is aborted, because its target may never respond. */
  *#forward(write: Write, to: Region, holdMs: number, deadlineMs: number): Steps<Write, ForwardResult> {
    const { start, wake } = this.#facts
    const request = this.#io('handOver', to, write, holdMs, deadlineMs)
    let result: ForwardResult | undefined
    function* send(): Steps<Write, void> {
      result = yield* request
      wake()
    }
    start(send())
    yield* this.#io('until', () => result !== undefined || this.route().kind === 'open', Number.POSITIVE_INFINITY)
    return result ?? { kind: 'lost' }
  }

  *#keep(route: Extract<WriteRoute, { kind: 'hold' }>, keepUntilMs: number): Steps<Write, void> {
    const { nowMs, isReady } = this.#facts
    const isDecided = (): boolean => this.route().kind !== 'hold'
    yield* this.#io('until', isDecided, Math.min(route.untilMs, keepUntilMs) - nowMs())
    // The new epoch triggers a poll of Postgres; wait for it to establish readiness.
    if (this.route().kind === 'open') yield* this.#io('until', isReady, keepUntilMs - nowMs())
  }

  /** Waits until a retry could succeed. Returns false on timeout or if the region was not ready recently. */
  *#mayTryAgain(keepUntilMs: number): Steps<Write, boolean> {
    const { nowMs, isReady, poll } = this.#facts
    const canProceed = (): boolean => this.route().kind !== 'open' || isReady()
    if (this.route().kind !== 'open') return true
    yield* poll()
    if (nowMs() - this.#lastReadyMs > recentlyReadyMs) return false
    yield* this.#io('until', canProceed, keepUntilMs - nowMs())
    return canProceed()
  }
}

function unknown(reason: string): WriteResponse {
  return { status: 504, body: { error: 'unknown', outcome: 'unknown', reason } }
}
