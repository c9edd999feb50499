// Applies the judge's definition of an outage to the latest operations of one load client, in bounded memory.
// Times are in ms on the world's monotonic clock.
import { type ClientOperation, toClientOperation } from '#judge/measure/history/operations.ts'
import { observeAvailability } from '#judge/measure/incidents/availability.ts'
import { type BadPeriod, type AvailabilitySeries, type StatedHypothesis } from '#judge/measure/incidents/windows.ts'
import { policy } from '#judge/policy.ts'
import { maxLiveOutages } from '#schema/world/live-drill.ts'
import { describeFailure, type Operation } from '#schema/load/operation.ts'

/**
 * Only the operations of this many recent windows are judged again. At a low rate, the period is extended until it has
 * the minimum number of operations for that many windows.
 */
const judgedWindows = 4
const maxErrorLength = 140

type Criteria = StatedHypothesis & { readonly hasEpochs: boolean }

/** An operation. `error` is absent if it succeeded, or is still in flight. */
type Observed = ClientOperation & { readonly error?: string | undefined }

export interface ClientOutage extends BadPeriod {
  /** The start of the first good operation after the last bad one; null if there is none yet. */
  readonly servedMs: number | null
  /** The latest error; undefined if the operations were only slow. */
  readonly error: string | undefined
}

export class OutageTracker {
  /** Oldest first. */
  outages: readonly ClientOutage[] = []
  /**
   * The outage that has not ended. It lasts until a good window, even if its hanging operations succeed after all, so
   * that the period is for now too short to be in `outages`.
   */
  ongoing: ClientOutage | undefined
  /** The operations in scheduled order, including those in flight for longer than the latency limit. */
  operations: readonly Observed[] = []
  judgedMs = -Infinity
  /** The scheduled time of the earliest operation in flight that may still be good. */
  waitingSinceMs = Infinity
  readonly #bySeq = new Map<number, Observed>()
  /** For each operation in flight, by sequence number: an upper bound on the time at which it was scheduled. */
  readonly #inFlight = new Map<number, number>()
  #firstSeq = 0
  #endSeq = 0
  #fromMs = -Infinity

  add(operation: Operation): void {
    const { seq, outcome } = operation
    const own = toClientOperation(operation, 0n)
    this.expect(seq + 1, own.intendedMs)
    this.#inFlight.delete(seq)
    const error = outcome === 'ok' ? undefined : describeFailure(operation).slice(0, maxErrorLength)
    if (seq >= this.#firstSeq) this.#bySeq.set(seq, { ...own, error })
  }

  /** Notes that the client had scheduled `count` operations by this time. */
  expect(count: number, byMs: number): void {
    for (; this.#endSeq < count; this.#endSeq += 1) this.#inFlight.set(this.#endSeq, byMs)
  }

  judge(nowMs: number, criteria: Criteria): void {
    this.judgedMs = nowMs
    this.operations = this.#listDecided(nowMs, criteria['steady-state-hypothesis'].p99)
    if (this.operations.length === 0) return
    const history = observeAvailability(this.operations, criteria, criteria.hasEpochs, []).series
    const fromMs = Math.max(this.#fromMs, this.operations[0]!.intendedMs)
    const outages = this.outages.filter((outage) => outage.fromMs < fromMs)
    const periods = history.badPeriods(fromMs, nowMs)
    for (const period of periods) {
      const earlier = period.fromMs <= (outages.at(-1)?.toMs ?? -Infinity) ? outages.pop() : undefined
      if (earlier !== undefined || history.isOutage(period.fromMs, period.toMs))
        outages.push(this.#describe(history, period, earlier))
    }
    this.outages = outages.slice(-maxLiveOutages)
    const latest = periods.at(-1)
    if (outages.at(-1)?.hasEnded === false) this.ongoing = outages.at(-1)
    else if (this.ongoing !== undefined && latest?.hasEnded === false)
      this.ongoing = this.#describe(history, latest, this.ongoing)
    else this.ongoing = undefined
    this.#forgetOld(nowMs)
  }

  /**
   * The operations whose outcome is decided. One that has been in flight for longer than the latency limit is bad,
   * however it ends.
   */
  #listDecided(nowMs: number, p99Ms: number): readonly Observed[] {
    const decided: Observed[] = []
    let byMs = nowMs
    this.waitingSinceMs = Infinity
    for (let seq = this.#endSeq - 1; seq >= this.#firstSeq; seq -= 1) {
      const done = this.#bySeq.get(seq)
      byMs = done?.intendedMs ?? Math.min(byMs, this.#inFlight.get(seq)!)
      if (done !== undefined) decided.push(done)
      else if (nowMs - byMs > p99Ms) decided.push(hanging(byMs, nowMs))
      else this.waitingSinceMs = byMs
    }
    return decided.toReversed()
  }

  #describe(history: AvailabilitySeries, period: BadPeriod, earlier: ClientOutage | undefined): ClientOutage {
    const next = history.operations[history.indexAt(period.toMs, true)]
    const isInside = ({ intendedMs }: Observed): boolean => intendedMs >= period.fromMs && intendedMs <= period.toMs
    const error =
      this.operations.findLast((operation) => isInside(operation) && operation.error !== undefined)?.error ??
      earlier?.error
    return { ...period, fromMs: earlier?.fromMs ?? period.fromMs, servedMs: next?.intendedMs ?? null, error }
  }

  #forgetOld(nowMs: number): void {
    const windowsBack = (count: number): number =>
      Math.min(
        nowMs - count * policy.windowMs,
        this.operations.at(-count * policy.minWindowOperations)?.intendedMs ?? -Infinity,
      )
    this.#fromMs = Math.max(this.#fromMs, windowsBack(judgedWindows))
    // Keep one extra window, because the judge needs the preceding window to tell a sporadic error from an outage.
    const keptMs = windowsBack(judgedWindows + 1)
    const timeOf = (seq: number): number => this.#bySeq.get(seq)?.intendedMs ?? this.#inFlight.get(seq) ?? Infinity
    for (; timeOf(this.#firstSeq) < keptMs; this.#firstSeq += 1) {
      this.#bySeq.delete(this.#firstSeq)
      this.#inFlight.delete(this.#firstSeq)
    }
  }
}

function hanging(intendedMs: number, doneMs: number): Observed {
  return {
    area: '' as Observed['area'],
    kind: 'write',
    key: '',
    id: null,
    node: null,
    epoch: null,
    intendedMs,
    sentMs: intendedMs,
    doneMs,
    outcome: 'unknown',
  }
}
