// Spreads operations over client groups, and the groups' expiry times over a TTL.

/** Yields members forever: smooth weighted round robin (as in nginx) over the lists, and round robin within each. */
export function* rotate<Member>(
  lists: readonly Readonly<{ weight: number; members: readonly Member[] }>[],
): Generator<Member, never> {
  const total = lists.reduce((sum, { weight }) => sum + weight, 0)
  const states = lists.map((list) => ({ ...list, credit: 0, turns: 0 }))
  for (;;) {
    for (const state of states) state.credit += state.weight
    const next = states.reduce((best, state) => (state.credit > best.credit ? state : best))
    next.credit -= total
    yield next.members[next.turns++ % next.members.length]!
  }
}

/**
 * Returns the fraction of the TTL, in (0, 1), at which each group's cache entry expires. The fractions are evenly
 * spaced. Weighted DNS routing gives one answer to a range of consecutive groups, so the fractions are assigned in a
 * low-discrepancy order, which spreads them evenly within every such range too.
 */
export function expiryPhases(groups: number): readonly number[] {
  const points = Array.from({ length: groups }, (_, group) => (group * Math.SQRT2) % 1)
  return points.map((point) => (points.filter((other) => other < point).length + 0.5) / groups)
}
