// Every service of a user's stack recovers, even one that no request waits for.
import type { Drill } from '#harness/measure/measure.ts'
import { type AffectedService, clientsBehindError, serviceRecoveryLimitMs } from '#harness/measure/services/services.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { notRecorded, whyNotCollected } from './evidence.ts'
import { defect, fail, type Outcome, passUnless, provisional, type Rule, unknown } from './rule.ts'

/** Quotes no log line, because a rule's reason also appears in the summaries for CI. The diagnosis has the line. */
export function describeSymptoms({ name, error, stopped, keepsExiting }: AffectedService): string {
  if (keepsExiting) return `${name} kept exiting`
  const symptoms = error === undefined ? [] : ['kept logging a new error']
  if (stopped.length > 0)
    symptoms.push(`stopped using ${stopped.map(({ dependency }) => dependency.join('/')).join(', ')}`)
  return `${name} ${symptoms.join(' and ')}`
}

export function whyServicesAreUnjudged({ context: { record, stack } }: Drill): string | null {
  const { services } = record.evidence
  if (services !== undefined) return services.disturbed === null ? 'nothing was disturbed' : null
  return stack.hasWatchedServices ? whyNotCollected(record, services) : 'the stack is not from a compose file'
}

/** An objective can set its limit, but it applies to every drill of a compose stack. */
export const serviceRecovery = {
  id: 'service-recovery',
  kind: 'liveness',
  summary:
    'After the last heal and the recovery limit, no service keeps exiting or logging a new error, or has stopped using a dependency that it used steadily.',
  remedy: 'Make the service reconnect or restart cleanly. List a harmless error under `ignore`.',
  excusedBy: ['outside-fault', 'cpu'],
  notApplicable: whyServicesAreUnjudged,
  judge({ context: { record }, affectedServices }) {
    if (record.evidence.services === undefined) return notRecorded()
    const { services, disturbed, observed, isServing } = record.evidence.services
    const limitMs = serviceRecoveryLimitMs(record.runbook)
    const span = { fromMs: disturbed!.toMs, toMs: observed.toMs }
    const problems = affectedServices.flatMap((service): Outcome | [] => {
      const clients = clientsBehindError(service, record)
      const cause = clients.length === 0 ? '' : `${clients.join(', ')} kept using a read-only connection, and `
      const symptoms = cause + describeSymptoms(service)
      if (service.state === 'failed') {
        // A service that only waited for a CPU would have made some progress in half of the time.
        const miss = { kind: 'delay', ...span, excessMs: (span.toMs - span.fromMs) / 2 } as const
        const ending = service.hasRecovered ? ', and then recovered' : ''
        const reason = `${symptoms}, for over ${formatMs(limitMs)} after the fault${ending}`
        return defect(`${service.name} does not recover`, fail(reason, [miss]))
      }
      const isErratic = isServing && service.state === 'undecided' && service.error?.isNew === true
      return isErratic ? unknown(`${symptoms}, but too irregularly to judge; hold for longer`) : []
    })
    if (problems.length === 0 && !isServing) return { status: 'not-applicable', reason: 'requests had not recovered' }
    const outcomes = passUnless(
      problems,
      `none of ${formatCount(services.length, 'service')} had a lasting new symptom`,
    )
    const undecided = affectedServices.find(({ state }) => state === 'undecided')
    if (undecided === undefined || !isServing) return outcomes
    return outcomes.map((outcome) => provisional(outcome, `watching whether ${undecided.name} recovers`))
  },
} as const satisfies Rule
