// Divides the running time of this process among the phases of its work.
import type { TimeSpent } from '#schema/record/time-spent.ts'

const beforeFirstPhase = 'Start firedrill, and read the files'
const betweenPhases = 'Other work'

/** Each moment belongs to one phase, so the times add up. If several are running, it is the one that began last. */
export class PhaseClock {
  readonly #nowMs: () => number
  readonly #running: { readonly title: string }[] = []
  readonly #spentMs = new Map<string, number>()
  #idleTitle = beforeFirstPhase
  #countedUntilMs = 0

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs
  }

  /** The phase lasts until the result is disposed. */
  begin(title: string): Disposable {
    this.#count()
    this.#idleTitle = betweenPhases
    const phase = { title }
    this.#running.push(phase)
    return {
      [Symbol.dispose]: () => {
        this.#count()
        this.#running.splice(this.#running.indexOf(phase), 1)
      },
    }
  }

  /** Returns the time since the previous call, in the order in which the phases first ran. */
  take(): TimeSpent {
    this.#count()
    const phases = Array.from(this.#spentMs, ([phase, spentMs]) => ({ phase, durationMs: Math.round(spentMs) }))
    this.#spentMs.clear()
    return phases
  }

  #count(): void {
    const title = this.#running.at(-1)?.title ?? this.#idleTitle
    const nowMs = this.#nowMs()
    this.#spentMs.set(title, (this.#spentMs.get(title) ?? 0) + nowMs - this.#countedUntilMs)
    this.#countedUntilMs = nowMs
  }
}
