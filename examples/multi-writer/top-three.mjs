// A leaderboard that keeps the three highest scores. A put of n merges the list [n] into the key.
export function merge(left, right) {
  return [...new Set([...left, ...right])].toSorted((one, other) => other - one).slice(0, 3)
}
