// Finds the periods in which a primary was ready, but rejected statements that had worked before. Such an outage may end
// without a repair, as when the load uses up the IDs of the restored rows, but its length then grows with the data.
import { availableNsOf } from '#schema/journal/journal.ts'
import { isWithin, sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import { templateOf } from '#schema/record/log-template.ts'
import type { LoggedError, ObservedService } from '#schema/record/service-recovery.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { policy } from '../../policy.ts'
import type { History } from '../history/history.ts'
import type { ClientOperation } from '../history/operations.ts'
import { restoreSteps } from '../incidents/causes.ts'
import { roleChangesOf, termsAt, termsOf } from '../metrics/roles.ts'
import type { DrillRecord } from '../record.ts'
import { isAboutStatement, isStackFrame, messageOfLine, mostFrequent } from './error-lines.ts'
import { disturbanceOf } from './symptom.ts'
import { withoutCrawl } from './without-crawl.ts'

/** It lasts from the first to the last error with which a request failed. */
export interface Rejection extends Span {
  /** The service that logged the errors. */
  readonly service: string
  /** The most frequent error, which is untrusted text. */
  readonly text: string
  /** The number of requests that failed with an error. */
  readonly failed: number
}

interface Burst {
  readonly error: LoggedError
  readonly atMs: number
  readonly lines: number
}

/** The statuses of a proxy without a backend, or of an app that is still starting. */
const statusesBeforeStart = new Set<unknown>([null, 404, 502, 503, 504])

const countLines = (bursts: readonly Burst[]): number => bursts.reduce((sum, { lines }) => sum + lines, 0)
const kindOf = ({ text }: LoggedError): string => templateOf(messageOfLine(text))

function burstsOf(errors: readonly LoggedError[]): readonly Burst[] {
  return errors.flatMap((error) => error.bursts.map(([atMs, lines]) => ({ error, atMs, lines })))
}

/**
 * Returns a function that gives the moment since which a service's database had been ready, or null if it was not ready
 * at that time. It is ready once every fault has ended, or a promotion or a restore has replaced what the fault took.
 */
function readinessOf(record: DrillRecord, service: string, healthy: Span): (atMs: number) => number | null {
  const { originNs } = record
  const roles = roleChangesOf(record).filter((change) => change.service === service)
  const terms = termsOf(roles, originNs)
  const restores = restoreSteps(record).map((step) => spanSince(originNs, step))
  const promotionsMs = terms.flatMap(({ fromMs, isResumed }) => (isResumed ? [] : fromMs))
  const takeoversMs = [...promotionsMs, ...restores.map(({ toMs }) => toMs)]
  const faults = record.faults.flatMap((fault) => {
    if (fault.background) return []
    const fromMs = sinceMs(originNs, fault.firstNs)
    const availableNs = availableNsOf(fault)
    const endMs = availableNs === null ? Infinity : sinceMs(originNs, availableNs)
    return { fromMs, toMs: Math.min(endMs, ...takeoversMs.filter((atMs) => atMs > fromMs)) }
  })
  // The data is missing from the fault that a restore responds to.
  const withoutData = restores.map(({ fromMs, toMs }) => {
    const lossMs = faults.findLast((fault) => fault.fromMs <= fromMs)?.fromMs
    return { fromMs: lossMs ?? -Infinity, toMs }
  })
  const outages = [...faults, ...withoutData]
  const endsMs = [...outages.map(({ toMs }) => toMs), ...promotionsMs]
  return (atMs) => {
    const isOtherMember = roles.length > 0 && termsAt(terms, atMs).length === 0
    if (isOtherMember || outages.some((outage) => isWithin(atMs, outage))) return null
    const readyMs = Math.max(...endsMs.filter((endMs) => endMs <= atMs))
    return readyMs > healthy.toMs ? readyMs : null
  }
}

/** Omits the kinds of error that were about as frequent in an earlier period. */
function withoutKnown(bursts: readonly Burst[], earlier: readonly Burst[], period: Span): readonly Burst[] {
  const known = Map.groupBy(
    earlier.filter(({ atMs }) => isWithin(atMs, period)),
    ({ error }) => kindOf(error),
  )
  return [...Map.groupBy(bursts, ({ error }) => error)].flatMap(([error, own]) => {
    const rate = countLines(own) / Math.max(policy.minRejectionMs, own.at(-1)!.atMs - own[0]!.atMs)
    const earlierRate = countLines(known.get(kindOf(error)) ?? []) / (period.toMs - period.fromMs)
    return earlierRate > policy.knownErrorRatio * rate ? [] : own
  })
}

/**
 * Finds whether the errors made requests fail. Errors and failures must account for each other: a retried job may hit a
 * unique index while requests fail for another reason, such as a dead connection.
 */
function matchFailures(service: string, bursts: readonly Burst[], failures: readonly ClientOperation[]): Rejection[] {
  const isCauseOf = ({ atMs }: Burst, { doneMs }: ClientOperation): boolean =>
    doneMs >= atMs - policy.logClockErrorMs && doneMs <= atMs + policy.rejectionLagMs
  const harmful = bursts.filter((burst) => failures.some((failure) => isCauseOf(burst, failure)))
  const timesMs = harmful.map(({ atMs }) => atMs).toSorted((left, right) => left - right)
  const span = { fromMs: timesMs[0] ?? 0, toMs: timesMs.at(-1) ?? 0 }
  const explained = failures.filter((failure) => harmful.some((burst) => isCauseOf(burst, failure)))
  const failed = Math.min(explained.length, countLines(harmful))
  const explainsMostFailures = 2 * failed > failures.filter(({ doneMs }) => isWithin(doneMs, span)).length
  const isMostlyHarmful = 2 * harmful.length > bursts.filter(({ atMs }) => isWithin(atMs, span)).length
  const isLasting = failed >= policy.minRejectedRequests && span.toMs - span.fromMs >= policy.minRejectionMs
  if (!isLasting || !explainsMostFailures || !isMostlyHarmful) return []
  const kinds = [...Map.groupBy(harmful, ({ error }) => error)]
  const { error } = mostFrequent(kinds.map(([kind, own]) => ({ error: kind, count: countLines(own) })))!
  return [{ ...span, service, text: messageOfLine(error.text), failed }]
}

/**
 * Postgres logs each statement that it rejects. MySQL logs none, so the logs of the other services stand in for its own,
 * but only after a restore, when no client can be talking to a former primary.
 * @returns null if no log would show a rejected statement
 */
export function findRejections({ record, operations }: History): readonly Rejection[] | null {
  const evidence = withoutCrawl(record.evidence).services
  const disturbed = disturbanceOf(record)
  if (evidence === undefined || disturbed === null) return null
  const { services, observed } = evidence
  const { accept = nothingAccepted } = record.runbook.topology
  const isCandidate = ({ text }: LoggedError): boolean =>
    isAboutStatement(text) && !isStackFrame(text) && !accept.errors.some((source) => new RegExp(source).test(text))
  const failures = operations.filter(({ outcome, shed }) => outcome !== 'ok' && !shed)
  const healthy = { fromMs: observed.fromMs, toMs: disturbed.fromMs }

  /** @param witnesses services whose logs are compared with each other's, because an error may move with a role */
  function findIn(witnesses: readonly ObservedService[], isWanted: typeof isCandidate, failed: typeof failures) {
    const earlier = witnesses.flatMap(({ errors }) => burstsOf(errors ?? []))
    return witnesses.flatMap(({ name, errors }) => {
      const readySince = readinessOf(record, name, healthy)
      const own = burstsOf((errors ?? []).filter(isWanted))
      return [...Map.groupBy(own, ({ atMs }) => readySince(atMs))].flatMap(([readyMs, bursts]) => {
        if (readyMs === null) return []
        const later = failed.filter(({ sentMs }) => sentMs >= readyMs)
        return matchFailures(name, withoutKnown(bursts, earlier, healthy), later)
      })
    })
  }

  const servers = services.filter(({ product }) => product === 'postgres')
  // Postgres refuses or ends a session with the level FATAL.
  const logged = findIn(servers, (error) => isCandidate(error) && /\bERROR\b/.test(error.text), failures)
  const [restore] = restoreSteps(record)
  if (restore === undefined || services.every(({ product }) => product !== 'mysql'))
    return servers.length === 0 ? null : logged

  // An error that a client also logged while the server was down, such as "request failed", shows no rejection.
  const down = { fromMs: disturbed.fromMs, toMs: sinceMs(record.originNs, restore.fromNs) }
  const isSpecific = (error: LoggedError) => isCandidate(error) && !error.bursts.some(([atMs]) => isWithin(atMs, down))
  const clients = services.filter(({ product }) => product === undefined)
  const answered = failures.filter(({ status }) => !statusesBeforeStart.has(status))
  return [...logged, ...findIn(clients, isSpecific, answered)]
}
