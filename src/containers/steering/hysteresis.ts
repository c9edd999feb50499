import type { SteeringSettings } from '#schema/steering/settings.ts'

type Limits = Pick<SteeringSettings['health-check'], 'fall' | 'rise' | 'hold-down'>

/** Turns the results of one region's checks into a state that does not flap. The first success ever counts at once. */
export class Hysteresis {
  /** The reason why the region is down; null while it is up. */
  problem: string | null = 'not checked yet'
  readonly #limits: Limits
  #hasBeenUp = false
  #streak = { isPassing: false, length: 0, sinceMs: 0 }

  constructor(limits: Limits) {
    this.#limits = limits
  }

  /** @param failure null if the check passed @param nowMs monotonic */
  observe(failure: string | null, nowMs: number): void {
    const { fall, rise, 'hold-down': holdDownMs } = this.#limits
    const isPassing = failure === null
    if (isPassing !== this.#streak.isPassing) this.#streak = { isPassing, length: 0, sinceMs: nowMs }
    const length = ++this.#streak.length
    if (this.problem === null) this.problem = length >= fall ? failure : null
    else if (!isPassing) this.problem = failure
    else if (!this.#hasBeenUp || (length >= rise && nowMs - this.#streak.sinceMs >= holdDownMs)) this.problem = null
    else this.problem = 'has not passed its health checks for long enough'
    this.#hasBeenUp ||= isPassing
  }
}
