// Finds the errors that a service keeps logging, and did not log before the first fault.
import { templateOf } from '#schema/log-template.ts'
import type { LoggedError, ObservedService } from '#schema/service-recovery.ts'
import { messageOfLine } from './error-lines.ts'
import { gapsOf, minSilenceMs, type Observation, type Symptom } from './symptom.ts'

export interface RepeatedError extends Symptom {
  /** Untrusted. */
  readonly text: string
  /** The number of lines since the first fault. */
  readonly count: number
  readonly firstMs: number
}

const minBursts = 4
/** The accepted probability that an error which always occurs at random is taken for a new one. */
const significance = 0.001

/** The period of an error that a timer causes; null if its times are irregular. */
function periodOf(timesMs: readonly number[]): number | null {
  const gapsMs = gapsOf(timesMs).slice(-6)
  const longestMs = Math.max(...gapsMs)
  return timesMs.length >= minBursts && Math.min(...gapsMs) >= 0.95 * longestMs - 50 ? longestMs : null
}

/** The first delay of a retry loop with exponential backoff; null if the gaps do not grow by a constant factor. */
function firstDelayOf(timesMs: readonly number[]): number | null {
  const gapsMs = gapsOf(timesMs.slice(0, minBursts))
  const factors = gapsMs.slice(1).map((gapMs, index) => gapMs / gapsMs[index]!)
  const isExponential = Math.min(...factors) > 1.3 && Math.max(...factors) < 1.2 * Math.min(...factors)
  return timesMs.length >= minBursts && isExponential ? gapsMs[0]! : null
}

/** An error of a role, such as a standby's, moves to another member in a failover. */
function wasLoggedSince(fromMs: number, text: string, name: string, observation: Observation): boolean {
  const { services, map, disturbed } = observation
  const template = templateOf(messageOfLine(text))
  return services
    .filter((service) => map.peersOf(name).includes(service.name))
    .flatMap(({ errors }) => errors ?? [])
    .filter(({ bursts }) => bursts.some(([atMs]) => atMs >= fromMs && atMs < disturbed.fromMs))
    .some((error) => templateOf(messageOfLine(error.text)) === template)
}

/** Whether the error would have appeared before the first fault, if it had been as frequent then. */
function isBaselineSufficient(timesMs: readonly number[], service: ObservedService, observation: Observation): boolean {
  const { observed, disturbed } = observation
  if (service.sinceMs === null) return false
  // A timer also runs without load.
  const periodMs = periodOf(timesMs)
  if (periodMs !== null && disturbed.fromMs - service.sinceMs >= 2 * periodMs) return true
  if ((firstDelayOf(timesMs) ?? Infinity) < disturbed.fromMs - observed.fromMs && timesMs[0]! < disturbed.toMs)
    return true
  // The conditional test for two Poisson rates (Przyborowski and Wilenski, 1940), with no event in the first period.
  const afterMs = observed.toMs - Math.min(timesMs[0]!, disturbed.toMs)
  return (afterMs / (afterMs + disturbed.fromMs - observed.fromMs)) ** timesMs.length < significance
}

function assess(
  { text, bursts }: LoggedError,
  service: ObservedService,
  observation: Observation,
): RepeatedError | null {
  const { observed, disturbed, dueMs } = observation
  const own = bursts.filter(([atMs]) => atMs >= disturbed.fromMs && atMs <= observed.toMs)
  const timesMs = own.map(([atMs]) => atMs)
  const lastMs = timesMs.at(-1)
  if (lastMs === undefined) return null
  // Twice the gap allows for exponential backoff.
  const silenceMs = 2.2 * Math.max(0, ...gapsOf(timesMs.slice(-minBursts)))
  if (observed.toMs - lastMs > Math.max(silenceMs, minSilenceMs)) return null
  // Beyond the limit, only an error that was repeated after the heal is worth waiting for.
  if (observed.toMs > dueMs && (timesMs.at(timesMs.length > 2 ? -1 : -2) ?? 0) < disturbed.toMs) return null
  // An earlier occurrence may belong to the startup or to another case, and so does not show that the error is normal.
  if (wasLoggedSince(Math.min(observed.fromMs, disturbed.fromMs - silenceMs), text, service.name, observation))
    return null
  return {
    service: service.name,
    text: messageOfLine(text),
    count: own.reduce((sum, [, lines]) => sum + lines, 0),
    firstMs: timesMs[0]!,
    isLasting: timesMs.length >= minBursts && lastMs > dueMs && lastMs - timesMs[0]! >= dueMs - disturbed.toMs,
    isNew: isBaselineSufficient(timesMs, service, observation),
  }
}

export function findRepeatedErrors(observation: Observation): readonly RepeatedError[] {
  const { services, ignore } = observation
  // The survivors of a permanent fault are right to complain.
  if (services.some(({ isLost }) => isLost)) return []
  const ignored = ignore.errors.map((source) => new RegExp(source))
  return services.flatMap((service) =>
    (service.errors ?? [])
      .filter(({ text }) => !ignored.some((pattern) => pattern.test(text)))
      .flatMap((error) => assess(error, service, observation) ?? []),
  )
}
