// A measured duration with bounds that contain the true value. Objectives are evaluated against the bounds.

export interface Timing {
  /** The estimate; null if it is unknown or the outage lasted until the load ended. */
  readonly ms: number | null
  /** The true time lies between `lowMs` and `highMs`. */
  readonly lowMs: number
  readonly highMs: number
  /** If the outage lasted until the load ended, its duration up to then; otherwise null. */
  readonly ongoingOutageMs: number | null
  /** The reason why the duration is unknown; null if it was measured. */
  readonly unknown: string | null
  /**
   * Set if it is unknown whether the writes that ended the outage survived, and gives the reason. An unverified time
   * cannot meet an objective.
   */
  readonly unverified?: string
  /** The reason why the bounds are wider than the spacing of the operations, and what to do about it. */
  readonly doubt?: string
}

export function measuredTiming(ms: number, lowMs = ms, highMs = ms): Timing {
  return { ms, lowMs: Math.min(lowMs, ms), highMs: Math.max(highMs, ms), ongoingOutageMs: null, unknown: null }
}

export function unrecoveredTiming(afterMs: number): Timing {
  return { ms: null, lowMs: afterMs, highMs: Number.POSITIVE_INFINITY, ongoingOutageMs: afterMs, unknown: null }
}

export function unknownTiming(reason: string): Timing {
  return { ms: null, lowMs: 0, highMs: Number.POSITIVE_INFINITY, ongoingOutageMs: null, unknown: reason }
}

/** The maximum error of the estimate in either direction; null if there is no estimate. */
export function resolutionOf({ ms, lowMs, highMs }: Timing): number | null {
  if (ms === null) return null
  // An ongoing outage has no upper bound, so use only the lower one.
  return highMs === Number.POSITIVE_INFINITY ? ms - lowMs : Math.max(ms - lowMs, highMs - ms)
}

/** The maximum of two timings, including their bounds. It is unknown if either is unknown. */
export function laterOf(left: Timing, right: Timing): Timing {
  if (left.unknown !== null) return left
  if (right.unknown !== null) return right
  if (left.ms === null || right.ms === null) {
    return unrecoveredTiming(Math.max(left.ongoingOutageMs ?? left.highMs, right.ongoingOutageMs ?? right.highMs))
  }
  return measuredTiming(
    Math.max(left.ms, right.ms),
    Math.max(left.lowMs, right.lowMs),
    Math.max(left.highMs, right.highMs),
  )
}

/** Reduces the lower bound by a delay that the measurement itself may have added. */
export function widenLowerBound(timing: Timing, byMs: number): Timing {
  const { lowMs, ongoingOutageMs } = timing
  const less = (ms: number): number => Math.max(0, ms - byMs)
  return { ...timing, lowMs: less(lowMs), ongoingOutageMs: ongoingOutageMs === null ? null : less(ongoingOutageMs) }
}

const rank = ({ ms, unknown }: Timing): number => (unknown !== null ? 2 : ms === null ? 1 : 0)

/** Differences below this are rounding errors. */
const nanosecondMs = 1e-6

/** The duration, or that of an ongoing outage so far; 0 if it is unknown. */
export const lengthOf = ({ ms, ongoingOutageMs }: Timing): number => ms ?? ongoingOutageMs ?? 0

/**
 * Compares two timings. The order from worst to best is: unknown, unrecovered, longer, shorter. Of two equal timings,
 * the less certain one is worse.
 */
export function isWorse(left: Timing, right: Timing): boolean {
  if (rank(left) !== rank(right)) return rank(left) > rank(right)
  const longerMs = lengthOf(left) - lengthOf(right)
  if (Math.abs(longerMs) >= nanosecondMs) return longerMs > 0
  return (resolutionOf(left) ?? 0) > (resolutionOf(right) ?? 0)
}

/** Returns null for an empty list. */
export function worstOf(timings: readonly Timing[]): Timing | null {
  return timings.reduce<Timing | null>(
    (worst, timing) => (worst === null || isWorse(timing, worst) ? timing : worst),
    null,
  )
}

/** Sorts items by their timings. */
export function worstFirst<Item>(items: readonly Item[], timingOf: (item: Item) => Timing): readonly Item[] {
  return items
    .map((item) => ({ item, timing: timingOf(item) }))
    .sort((left, right) => Number(isWorse(right.timing, left.timing)) - Number(isWorse(left.timing, right.timing)))
    .map(({ item }) => item)
}

/** `undecided` if the limit is between the bounds. */
export function compareWithLimit(timing: Timing, limitMs: number): 'within' | 'above' | 'undecided' {
  if (timing.highMs <= limitMs && timing.unverified === undefined) return 'within'
  return timing.lowMs > limitMs ? 'above' : 'undecided'
}
