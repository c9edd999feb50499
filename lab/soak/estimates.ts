// MTBF, MTTR and availability with their 95 % confidence intervals, for few failures too. Pure. docs/how-to/soak.md has the assumptions.
import { gammaQuantile, gammaRatioQuantile } from './quantiles.ts'

/** What lies beyond each end of an interval. */
const tail = 0.025

/** Null: the observation gives none. */
export interface Estimate {
  readonly value: number | null
  readonly low: number | null
  readonly high: number | null
}

/**
 * Mean up time between failures, ms, of an observation that ends at a time and not with a failure. Failures are taken to be a Poisson
 * process in up time. The interval is Garwood's (Biometrika 28, 1936; NIST/SEMATECH e-Handbook of Statistical Methods, 8.4.5.1):
 * 2T / chi2(0.975, 2n + 2) to 2T / chi2(0.025, 2n). Without a failure there is only its lower end.
 */
export function mtbfOf(failures: number, upMs: number): Estimate {
  const low = upMs / gammaQuantile(1 - tail, failures + 1)
  if (failures === 0) return { value: null, low, high: null }
  return { value: upMs / failures, low, high: upMs / gammaQuantile(tail, failures) }
}

/**
 * Mean length of an outage, ms, of outages that have all ended. They are taken to be exponential, so that 2D / MTTR is chi-square with
 * 2n degrees of freedom (Epstein and Sobel, "Life Testing", JASA 48, 1953).
 */
export function mttrOf(failures: number, downMs: number): Estimate {
  if (failures === 0) return { value: null, low: null, high: null }
  return {
    value: downMs / failures,
    low: downMs / gammaQuantile(1 - tail, failures),
    high: downMs / gammaQuantile(tail, failures),
  }
}

/**
 * The share of time that service is up, 0..1. With both assumptions above, and independent up and down times, the observed MTTR / MTBF
 * over the true one is F-distributed (Thompson, "Lower Confidence Limits and a Test of Hypotheses for System Availability", IEEE
 * Transactions on Reliability 15, 1966). The lower end counts one up time more, as in `mtbfOf`: the last one was cut short.
 * Without a failure there is no interval, since nothing says how long one would last.
 */
export function availabilityOf(failures: number, upMs: number, downMs: number): Estimate {
  if (failures === 0) return { value: 1, low: null, high: null }
  const withDownTimes = (factor: number): number => upMs / (upMs + downMs * factor)
  return {
    value: withDownTimes(1),
    low: withDownTimes(gammaRatioQuantile(1 - tail, failures + 1, failures)),
    high: withDownTimes(gammaRatioQuantile(tail, failures, failures)),
  }
}

/** What a tenth of the unavailability takes: either of the two times, with the other one as it is. */
export interface NineMore {
  /** 0..1. */
  readonly availability: number
  /** So many times rarer failures, or so many times faster recovery. */
  readonly factor: number
  readonly mtbfMs: number
  readonly mttrMs: number
}

/** From availability = MTBF / (MTBF + MTTR). Null without a failure. */
export function nineMoreOf(failures: number, upMs: number, downMs: number): NineMore | null {
  if (failures === 0) return null
  const wanted = downMs / (upMs + downMs) / 10
  const factor = downMs / upMs / (wanted / (1 - wanted))
  return { availability: 1 - wanted, factor, mtbfMs: (upMs / failures) * factor, mttrMs: downMs / failures / factor }
}
