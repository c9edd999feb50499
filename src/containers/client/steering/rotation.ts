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
 * Returns evenly spaced fractions in (0, 1), indexed by group. A weighted answer applies to a range of groups, so the
 * order follows a low-discrepancy sequence, which also spreads out every such range.
 */
export function expiryPhases(groups: number): readonly number[] {
  const points = Array.from({ length: groups }, (_, group) => (group * Math.SQRT2) % 1)
  return points.map((point) => (points.filter((other) => other < point).length + 0.5) / groups)
}
