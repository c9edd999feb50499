// Removes from the evidence the period in which firedrill crawled the app's pages, so that the crawl's log lines and
// traffic do not count as normal. This hides neither a recovery nor a lasting error, because a heal, a move or a fault
// always follows a crawl under load.
import type { Evidence } from '#schema/record/evidence.ts'
import type { LogTemplate, ObservedService } from '#schema/record/service-recovery.ts'
import type { CallerTraffic } from '#schema/record/traffic.ts'
import { policy } from '../../policy.ts'
import { intervalMs } from './dependencies.ts'
import { longestGapMs } from './recurrence.ts'

/** Whether a line was already recurring when the crawl began, so that the crawl has not provoked it. */
function wasRecurring({ bursts }: LogTemplate): boolean {
  const earlier = bursts.flatMap(([atMs]) => (atMs <= 0 ? atMs : [])).slice(-policy.minRounds)
  return earlier.length > 1 && earlier.at(-1)! + longestGapMs(earlier) >= 0
}

/**
 * Returns the evidence as if the pages had not been crawled. Times before the crawl are shifted forward to close the
 * hole, which would otherwise look like a long gap between the runs of a periodic job.
 */
export function withoutCrawl(evidence: Evidence): Evidence {
  const { services, traffic = [], appState } = evidence
  if (services === undefined || appState?.collectedMs === undefined) return evidence
  // Also remove the counting interval in which the crawl ends, because its traffic is reported at the interval's end.
  const untilMs = appState.collectedMs + intervalMs
  const shiftMs = Math.min(untilMs, services.observed.fromMs)
  const isKept = (atMs: number): boolean => atMs <= 0 || atMs >= untilMs
  const move = (atMs: number): number => (atMs <= 0 ? atMs + shiftMs : atMs)

  function cutTraffic({ caller, endsMs, flows }: CallerTraffic): CallerTraffic {
    const cut = (counts: readonly number[]) => counts.filter((_, index) => isKept(endsMs[index]!))
    return {
      caller,
      endsMs: cut(endsMs).map(move),
      flows: flows.map(({ connections, messages, replies, ...flow }) => ({
        ...flow,
        connections: cut(connections),
        messages: cut(messages),
        replies: cut(replies),
      })),
    }
  }

  function cutTemplate(template: LogTemplate): LogTemplate {
    if (wasRecurring(template)) return template
    const kept = template.bursts.filter(([atMs]) => isKept(atMs))
    return { ...template, bursts: kept.map(([atMs, lines]) => [move(atMs), lines]) }
  }

  function cutService({ sinceMs, log, ...service }: ObservedService): ObservedService {
    return {
      ...service,
      sinceMs: sinceMs === null ? null : move(sinceMs),
      log: log?.map(cutTemplate) ?? null,
    }
  }

  const cutServices = { ...services, services: services.services.map(cutService) }
  return { ...evidence, services: cutServices, traffic: traffic.map(cutTraffic) }
}
