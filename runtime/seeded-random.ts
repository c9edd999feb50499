// Seeded random distributions for the simulator and the fuzzer. The results are the same on every machine.
import { createRandom, type Random } from './random.ts'

export class SeededRandom {
  readonly #random: Random

  /** @param stream selects an independent sequence for the same seed */
  constructor(seed: number, stream: number) {
    this.#random = createRandom(seed, stream)
  }

  /** A uniform choice among `low`, `low + step`, ... up to and including `high`. */
  between(low: number, high: number, step = 1): number {
    return low + step * Math.floor(this.#random() * (Math.floor((high - low) / step) + 1))
  }

  withProbability(probability: number): boolean {
    return probability > 0 && this.#random() < probability
  }

  /** Exponentially distributed, at least 1. */
  exponential(mean: number): number {
    return Math.max(1, Math.round(-Math.log(1 - this.#random()) * mean))
  }

  /** Every order of magnitude between the bounds is equally likely. */
  logUniform(low: number, high: number): number {
    return Math.round(low * (high / low) ** this.#random())
  }

  pick<Value>(from: readonly Value[]): Value {
    const found = from[Math.floor(this.#random() * from.length)]
    if (found === undefined) throw new RangeError('cannot pick from an empty list')
    return found
  }

  /** Returns `favorite` half of the time, and otherwise any of the items. */
  pickFavoring<Item>(favorite: Item, items: readonly Item[]): Item {
    return this.withProbability(0.5) ? favorite : this.pick(items)
  }

  shuffle<Value>(from: readonly Value[]): Value[] {
    const mixed = [...from]
    for (let at = mixed.length - 1; at > 0; at -= 1) {
      const other = this.between(0, at)
      const value = mixed[at] as Value
      mixed[at] = mixed[other] as Value
      mixed[other] = value
    }
    return mixed
  }
}
