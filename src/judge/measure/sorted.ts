// Binary search over sorted times. A drill can have half a million operations.

/** Returns the first index that satisfies a monotonic predicate, or `length` if none does. */
export function firstIndex(length: number, holds: (index: number) => boolean): number {
  let [low, high] = [0, length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}

/** Index of the first item after a time. @param sorted in order of `timeOf` */
export function firstAfter<Item>(sorted: readonly Item[], ms: number, timeOf: (item: Item) => number): number {
  return firstIndex(sorted.length, (index) => timeOf(sorted[index] as Item) > ms)
}

/** The last item at or before a time. @param sorted in order of `timeOf` */
export function lastUntil<Item>(sorted: readonly Item[], ms: number, timeOf: (item: Item) => number): Item | undefined {
  return sorted[firstAfter(sorted, ms, timeOf) - 1]
}

/** Like `Array.find`, but begins at an index, without copying the rest of the list. */
export function findFrom<Item>(
  items: readonly Item[],
  first: number,
  matches: (item: Item) => boolean,
): Item | undefined {
  for (let index = first; index < items.length; index += 1) if (matches(items[index] as Item)) return items[index]
  return undefined
}

/** Like `Array.findLast`, but begins before an index, without copying the list. */
export function findLastBefore<Item>(
  items: readonly Item[],
  end: number,
  matches: (item: Item) => boolean,
): Item | undefined {
  for (let index = end - 1; index >= 0; index -= 1) if (matches(items[index] as Item)) return items[index]
  return undefined
}

export function firstAbove(sorted: ArrayLike<number>, value: number): number {
  return firstIndex(sorted.length, (index) => sorted[index]! > value)
}

export function firstAtOrAbove(sorted: ArrayLike<number>, value: number): number {
  return firstIndex(sorted.length, (index) => sorted[index]! >= value)
}

/** Replaces each value with the highest one up to it. */
export function runningMaximum(values: readonly number[]): readonly number[] {
  let highest = Number.NEGATIVE_INFINITY
  return values.map((value) => (highest = Math.max(highest, value)))
}

/** Keeps the items whose value exceeds that of all earlier items. */
export function increasing<Item>(items: readonly Item[], valueOf: (item: Item) => number): readonly Item[] {
  let highest = Number.NEGATIVE_INFINITY
  return items.filter((item) => {
    const rises = valueOf(item) > highest
    if (rises) highest = valueOf(item)
    return rises
  })
}
