// Quantiles of the gamma and beta distributions with whole shapes: their distribution functions are finite sums then. Pure.

/** Enough for every digit of a double. */
const halvings = 100

/** Where a rising function reaches `probability`, between 0 and `most`. */
function bisect(distribution: (x: number) => number, probability: number, most: number): number {
  let [low, high] = [0, most]
  for (let step = 0; step < halvings; step += 1) {
    const middle = (low + high) / 2
    if (distribution(middle) < probability) low = middle
    else high = middle
  }
  return (low + high) / 2
}

/**
 * The sum of the first `count` terms of a series. In logarithms, since the first term of a large shape is too small for a double.
 * @param ratio of the term after term `k` to that term
 */
function sumOfTerms(count: number, logOfFirst: number, ratio: (k: number) => number): number {
  let [sum, log] = [0, logOfFirst]
  for (let k = 0; k < count; k += 1) {
    sum += Math.exp(log)
    log += Math.log(ratio(k))
  }
  return sum
}

/**
 * Of the sum of `shape` exponential times with mean 1: half the chi-square quantile with 2 * `shape` degrees of freedom.
 * P(sum <= x) = 1 - P(Poisson(x) < shape) (Abramowitz and Stegun, 26.4.21).
 * @param shape a whole number from 1
 */
export function gammaQuantile(probability: number, shape: number): number {
  const distribution = (x: number): number => 1 - sumOfTerms(shape, -x, (k) => x / (k + 1))
  // Less than 1e-17 of any shape lies beyond.
  return bisect(distribution, probability, 2 * shape + 50)
}

/**
 * Of the quotient of two independent such sums: `above` / `below` times the F quantile with 2 * `above` and 2 * `below` degrees of
 * freedom. It is B / (1 - B) for a beta variable, and P(B <= x) = 1 - P(Binomial(above + below - 1, x) < above) (Abramowitz and
 * Stegun, 26.5.24).
 * @param above a whole number from 1, as `below` is
 */
export function gammaRatioQuantile(probability: number, above: number, below: number): number {
  const trials = above + below - 1
  const distribution = (x: number): number =>
    1 - sumOfTerms(above, trials * Math.log1p(-x), (k) => ((trials - k) / (k + 1)) * (x / (1 - x)))
  const beta = bisect(distribution, probability, 1)
  return beta / (1 - beta)
}
