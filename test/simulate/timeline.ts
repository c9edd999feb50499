// The event scheduler, with 1 ms resolution. It is a timing wheel, because a schedule has about 100,000 events.

type Task = () => void

/** Linked list of the tasks due in one millisecond. */
interface Entry {
  readonly run: Task
  next: Entry | null
}

const slotCount = 8192
const pullEveryMs = 1024
const emptySlots: readonly (Entry | null)[] = Array.from({ length: slotCount }, () => null)

export class Timeline {
  now = 0
  readonly #heads = emptySlots.slice()
  readonly #tails = emptySlots.slice()
  /** Tasks beyond the wheel's range, keyed by the time at which they move into it. */
  readonly #far = new Map<number, { readonly atMs: number; readonly run: Task }[]>()

  /** Tasks due in the same millisecond run in the order in which they were scheduled. */
  at(delayMs: number, run: Task): void {
    const delay = delayMs > 0 ? Math.round(delayMs) : 0
    if (delay < slotCount) this.#add(this.now + delay, run)
    else this.#postpone(this.now + delay, run)
  }

  #postpone(atMs: number, run: Task): void {
    const pullMs = (Math.floor((atMs - slotCount) / pullEveryMs) + 1) * pullEveryMs
    const waiting = this.#far.get(pullMs)
    if (waiting === undefined) this.#far.set(pullMs, [{ atMs, run }])
    else waiting.push({ atMs, run })
  }

  #add(atMs: number, run: Task): void {
    const slot = atMs & (slotCount - 1)
    const entry: Entry = { run, next: null }
    const tail = this.#tails[slot] ?? null
    if (tail === null) this.#heads[slot] = entry
    else tail.next = entry
    this.#tails[slot] = entry
  }

  /** Runs through `endMs`, or until `done` is true. `done` is checked after each millisecond that ran a task. */
  run(endMs: number, done: () => boolean = () => false): void {
    for (;;) {
      const slot = this.now & (slotCount - 1)
      const isBusy = this.#heads[slot] !== null
      // A task may add others to this very millisecond.
      for (let entry = this.#heads[slot] ?? null; entry !== null; entry = entry.next) entry.run()
      if (isBusy) {
        this.#heads[slot] = null
        this.#tails[slot] = null
      }
      if (this.now >= endMs || (isBusy && done())) return
      this.now += 1
      if (this.now % pullEveryMs === 0) this.#pull()
    }
  }

  #pull(): void {
    for (const { atMs, run } of this.#far.get(this.now) ?? []) this.#add(atMs, run)
    this.#far.delete(this.now)
  }
}
