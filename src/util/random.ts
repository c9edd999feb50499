// Seeded random numbers, which make loads, simulations and fuzzing reproducible on every machine.

/** Uniform numbers in [0, 1) with 53 random bits. */
export type Random = () => number

/** SplitMix32 (after Steele, Lea, Flood, "Fast splittable pseudorandom number generators", 2014): spreads a seed over a state. */
function splitMix32(seed: number): () => number {
  let state = seed | 0
  return () => {
    state = (state + 0x9e3779b9) | 0
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad)
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97)
    return (mixed ^ (mixed >>> 15)) >>> 0
  }
}

const rotateLeft = (value: number, count: number): number => (value << count) | (value >>> (32 - count))

/** xoshiro128** 1.1 (Blackman and Vigna, prng.di.unimi.it, public domain): 32-bit outputs from a state that is not all zero. */
export function xoshiro128(initial: readonly [number, number, number, number]): () => number {
  let [zero, one, two, three] = initial
  return () => {
    const result = Math.imul(rotateLeft(Math.imul(one, 5), 7), 9)
    const shifted = one << 9
    two ^= zero
    three ^= one
    one ^= two
    zero ^= three
    two ^= shifted
    three = rotateLeft(three, 11)
    return result >>> 0
  }
}

/**
 * @param seed an integer, of which the lower 53 bits are used
 * @param stream selects an independent sequence for the same seed
 */
export function createRandom(seed: number, stream: number): Random {
  const high = Math.floor(seed / 2 ** 32)
  const spreadHigh = splitMix32(high)
  const spread = splitMix32((seed - high * 2 ** 32) ^ spreadHigh() ^ (stream << 24))
  const next32 = xoshiro128([spread(), spread(), spread(), spread()])
  return () => ((next32() >>> 5) * 67_108_864 + (next32() >>> 6)) / 9_007_199_254_740_992
}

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
