// A simulated process that can be killed, frozen or slowed down. Messages to a frozen process are queued.
import { heartbeatIntervalMs } from '#services/shared/reference/heartbeat.ts'
import type { Beat } from '#services/shared/clients/beat.ts'
import type { SeededRandom } from '#util/random.ts'
import type { Timeline } from './timeline.ts'

type Task = () => void

export class Process {
  readonly site: number
  readonly name: string
  isUp = true
  isFrozen = false
  /** Maximum random delay added to each task. */
  lagMs = 0
  #generation = 0
  #messages: Task[] = []
  #timers: Task[] = []
  #busyUntilMs = 0
  readonly #timeline: Timeline
  readonly #random: SeededRandom

  constructor(site: number, name: string, timeline: Timeline, random: SeededRandom) {
    this.site = site
    this.name = name
    this.#timeline = timeline
    this.#random = random
  }

  get now(): number {
    return this.#timeline.now
  }

  get isRunning(): boolean {
    return this.isUp && !this.isFrozen
  }

  /** Changes on each kill and start, which invalidates timers and connections. */
  get generation(): number {
    return this.#generation
  }

  kill(): void {
    this.isUp = false
    this.isFrozen = false
    this.#generation += 1
    this.#messages = []
    this.#timers = []
  }

  start(): void {
    this.isUp = true
    this.#generation += 1
  }

  freeze(): void {
    if (this.isUp) this.isFrozen = true
  }

  /** Resumes the process. Whether overdue timers or queued messages run first is random. */
  thaw(): void {
    if (!this.isFrozen) return
    this.isFrozen = false
    const [messages, timers] = [this.#messages, this.#timers]
    this.#messages = []
    this.#timers = []
    const inOrder = this.#random.withProbability(0.5) ? [...timers, ...messages] : [...messages, ...timers]
    for (const task of inOrder) this.#soon(task)
  }

  /** Withholds the CPU for `forMs`: timers and messages queue up in their order. */
  stall(forMs: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#timeline.now + forMs)
  }

  /** Delivers a message, or drops it if the process is down. */
  deliver(task: Task): void {
    if (!this.isUp) return
    if (this.isFrozen) this.#messages.push(task)
    else if (this.#isBehind()) this.#soon(task)
    else task()
  }

  /** Whether new tasks must be queued, so that they do not overtake delayed ones. */
  #isBehind(): boolean {
    return this.lagMs > 0 || this.#busyUntilMs > this.#timeline.now
  }

  /** Sets a timer, which is cancelled if the process is killed. */
  after(delayMs: number, task: Task): void {
    this.#timeline.at(delayMs, this.#timer(task))
  }

  /** Repeats `task` like setInterval: missed periods are skipped. The task receives how late it runs. */
  every(periodMs: number, task: (lateMs: number) => void): void {
    let dueMs = this.now + this.#random.between(0, periodMs)
    const due = this.#timer(() => {
      task(this.now - dueMs)
      dueMs = this.now + periodMs
      this.#timeline.at(periodMs, due)
    })
    this.#timeline.at(dueMs - this.now, due)
  }

  /** The model of services/shared/clients/beat.ts, with a random phase. */
  onBeat(listener: (beat: Beat) => void): void {
    let previousMs = -Infinity
    const isDue = (periodMs: number): boolean => Math.floor(this.now / periodMs) > Math.floor(previousMs / periodMs)
    this.every(heartbeatIntervalMs, (lateMs) => {
      listener({ lateMs, isDue })
      previousMs = this.now
    })
  }

  #timer(task: Task): Task {
    const generation = this.#generation
    return () => {
      if (generation !== this.#generation) return
      if (this.isFrozen) this.#timers.push(task)
      else if (this.#isBehind()) this.#soon(task)
      else task()
    }
  }

  #soon(task: Task): void {
    const generation = this.#generation
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#timeline.now + this.#random.between(0, this.lagMs))
    this.#timeline.at(this.#busyUntilMs - this.#timeline.now, () => {
      if (generation !== this.#generation) return
      if (this.isFrozen) this.#messages.push(task)
      else task()
    })
  }
}

export function findBySite<Part extends { readonly process: Process }>(
  parts: readonly Part[],
  site: number,
): Part | undefined {
  return parts.find(({ process }) => process.site === site)
}
