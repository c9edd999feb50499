// Finds the periods in which a primary was ready, but rejected statements that had worked before. Such an outage may end
// without a repair, as when the load uses up the IDs of the restored rows, but its length then grows with the data.
import { availableNsOf, hasTarget } from '#schema/journal/journal.ts'
import { isWithin, sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import { levelOf } from '#schema/record/log-template.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { policy } from '../../policy.ts'
import type { History } from '../history/history.ts'
import type { ClientOperation } from '../history/operations.ts'
import { restoreSteps } from '../incidents/causes.ts'
import { roleChangesOf, termsAt, termsOf } from '../metrics/roles.ts'
import type { DrillRecord } from '../record.ts'
import { messageOfLine, mostTelling } from './error-lines.ts'
import { type Burst, countLines, isAccepted, kindsOf, type LogKind, searchIn, templatesOf } from './log-kinds.ts'
import { disturbanceOf } from './symptom.ts'
import { withoutCrawl } from './without-crawl.ts'
import { inFlightDuring } from '../history/in-flight.ts'

/** It lasts from the first to the last line with which a request failed. */
export interface Rejection extends Span {
  /** The service that logged the lines. */
  readonly service: string
  /** The most frequent message, which is untrusted text. */
  readonly text: string
  /** The number of requests that failed with such a line. */
  readonly failed: number
}

/** The lines of one service that may each stand for a rejected statement. */
interface Testimony {
  readonly service: string
  readonly kinds: readonly LogKind[]
  /** The number of such lines that the healthy period had in a millisecond. */
  readonly usualRate: number
}

/** The statuses of a proxy without a backend, or of an app that is still starting. */
const statusesBeforeStart = new Set<unknown>([null, 404, 502, 503, 504])

const burstsIn = (bursts: readonly Burst[], span: Span) => bursts.filter(([atMs]) => isWithin(atMs, span))
const lengthOf = ({ fromMs, toMs }: Span): number => toMs - fromMs

/** The period from a moment until the next fault. None if a restore ends in it, because the data is missing until then. */
function readyFrom(record: DrillRecord, fromMs: number): readonly Span[] {
  const { originNs, faults } = record
  const faultsMs = faults.filter(({ background }) => !background).map(({ firstNs }) => sinceMs(originNs, firstNs))
  const period = { fromMs, toMs: Math.min(...faultsMs.filter((atMs) => atMs > fromMs)) }
  const restoredMs = restoreSteps(record).map((step) => spanSince(originNs, step).toMs)
  return restoredMs.some((atMs) => atMs !== fromMs && isWithin(atMs, period)) ? [] : [period]
}

/** The moments at which a server returned from a fault. */
function returnsOf({ originNs, faults }: DrillRecord, service: string): readonly number[] {
  return faults
    .filter((fault) => hasTarget(fault, service))
    .map(availableNsOf)
    .filter((ns) => ns !== null)
    .map((ns) => sinceMs(originNs, ns))
}

/**
 * Finds whether the lines of a period made requests fail. Lines and failures must account for each other: a retried job
 * may hit a unique index while requests fail for another reason, such as a dead connection.
 */
function matchFailures(testimony: Testimony, period: Span, allFailures: readonly ClientOperation[]): Rejection[] {
  const { service, kinds, usualRate } = testimony
  const failures = inFlightDuring(allFailures, period).filter(({ sentMs }) => isWithin(sentMs, period))
  const isCauseOf = ([atMs]: Burst, { doneMs }: ClientOperation): boolean =>
    isWithin(doneMs, { fromMs: atMs - policy.logClockErrorMs, toMs: atMs + policy.rejectionLagMs })
  const bursts = kinds.flatMap((kind) => burstsIn(kind.bursts, period))
  const harmful = bursts.filter((burst) => failures.some((failure) => isCauseOf(burst, failure)))
  const timesMs = harmful.map(([atMs]) => atMs)
  const span = { fromMs: Math.min(...timesMs), toMs: Math.max(...timesMs) }
  if (lengthOf(span) < policy.minOutageMs) return []
  const explained = failures.filter((failure) => harmful.some((burst) => isCauseOf(burst, failure)))
  const failed = Math.min(explained.length, Math.round(countLines(harmful) - usualRate * lengthOf(span)))
  const explainsMostFailures = 2 * failed > failures.filter(({ doneMs }) => isWithin(doneMs, span)).length
  const isMostlyHarmful = 2 * harmful.length > burstsIn(bursts, span).length
  if (failed < policy.minRejectedRequests || !explainsMostFailures || !isMostlyHarmful) return []
  const { text } = mostTelling(kinds.map((kind) => ({ ...kind, count: countLines(burstsIn(kind.bursts, span)) })))!
  return [{ ...span, service, text: messageOfLine(text), failed }]
}

/**
 * Postgres logs each statement that it rejects. Other stores log none, so the logs of their clients stand in, but only
 * after a restore, when no client can be talking to a former primary.
 * @returns null if no log would show a rejected statement
 */
export function findRejections({ record, operations }: History): readonly Rejection[] | null {
  const evidence = withoutCrawl(record.evidence).services
  const disturbed = disturbanceOf(record)
  if (evidence === undefined || disturbed === null) return null
  const { services, observed } = evidence
  const { accept = nothingAccepted } = record.runbook.topology
  const servers = services.filter(({ product }) => product === 'postgres')
  const restores = restoreSteps(record).map((step) => spanSince(record.originNs, step))
  if (servers.length + restores.length === 0) return null
  const failures = operations.filter(({ outcome, shed }) => outcome !== 'ok' && !shed)
  const candidatesOf = (service: ObservedService) =>
    kindsOf(templatesOf(service)).filter((kind) => !isAccepted(kind, accept))
  const healthy = { fromMs: observed.fromMs, toMs: disturbed.fromMs }
  // An error may move to another server with a role.
  const inServers = searchIn(servers)

  function findInServer(server: ObservedService): readonly Rejection[] {
    const roles = roleChangesOf(record).filter(({ service }) => service === server.name)
    const terms = termsOf(roles, record.originNs)
    const isPrimary = ([atMs]: Burst): boolean => roles.length === 0 || termsAt(terms, atMs).length > 0
    // The severity ERROR aborts a statement in a session that works. FATAL refuses or ends the session.
    const kinds = candidatesOf(server)
      .filter(({ text }) => levelOf(text) === 'ERROR')
      .map((kind) => ({ ...kind, bursts: kind.bursts.filter(isPrimary) }))
    const usualRate = countLines(burstsIn(kinds.flatMap(inServers), healthy)) / lengthOf(healthy)
    const promotionsMs = terms.filter(({ isResumed }) => !isResumed).map(({ fromMs }) => fromMs)
    return [...promotionsMs, ...returnsOf(record, server.name), ...restores.map(({ toMs }) => toMs)]
      .filter((readyMs) => readyMs > healthy.toMs)
      .flatMap((readyMs) => readyFrom(record, readyMs))
      .flatMap((period) => matchFailures({ service: server.name, kinds, usualRate }, period, failures))
      .slice(0, 1)
  }

  function findInClient(client: ObservedService, restore: Span): readonly Rejection[] {
    // A line that a client also logged while the server was down, such as "request failed", shows no rejection.
    const kinds = candidatesOf(client)
      .filter(({ bursts }) => bursts.length >= policy.minRejectedRequests)
      .filter(({ bursts }) => burstsIn(bursts, { fromMs: healthy.fromMs, toMs: restore.fromMs }).length === 0)
    const answered = failures.filter(({ status }) => !statusesBeforeStart.has(status))
    const testimony = { service: client.name, kinds, usualRate: 0 }
    return readyFrom(record, restore.toMs).flatMap((period) => matchFailures(testimony, period, answered))
  }

  // After an emulated demotion, the same log has the refusals of the old sessions, which are those of a standby.
  const isDemoted = ({ name }: ObservedService): boolean =>
    record.faults.some((fault) => fault.mode === 'read-only' && hasTarget(fault, name))
  const logged = servers.filter((server) => !isDemoted(server)).flatMap(findInServer)
  if (logged.length > 0) return logged
  const clients = services.filter(({ product }) => product === undefined)
  return restores.flatMap((restore) => clients.flatMap((client) => findInClient(client, restore)))
}
