// The rule that the app starts in a standby region, and the description of a failed start. Pure.
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import { exitsOf } from '#judge/measure/history/exits.ts'
import { fail, pass, type Rule } from '#judge/rules/rule.ts'
import { isErrorLine } from '#judge/measure/services/error-lines.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { regionB, type RegionPattern } from '../topology.ts'
import { targetName } from '#schema/topology/service.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { regionEvidenceOf, type StandbyFailure } from '../evidence.ts'

type Input = AnalysisInput<ComposeTopology>

const maxQuotedLength = 300
const runningPatterns = new Set<RegionPattern | undefined>(['active-passive', 'one-writer'])

function describeFailure({ problem, log }: StandbyFailure, pattern: RegionPattern): string {
  const line = log.findLast(isErrorLine) ?? log.at(-1)
  const sentences = [`the app cannot run in region ${regionB}, because ${problem}`]
  if (line !== undefined) sentences.push(`It logged ${quoteOutput(line.slice(0, maxQuotedLength))}`)
  if (pattern === 'active-passive')
    sentences.push(
      'A read-only replica refuses writes, such as those of a migration',
      'Move them to "setup", make the service wait until its region is the primary, or use the pattern pilot-light',
    )
  return sentences.join('. ')
}

/** Finds a service that counted as started, but then crashed again after a restart, before any fault or command. */
function findLateFailure({ topology, record }: Input): StandbyFailure | undefined {
  const disturbancesNs = [
    ...record.faults.map(({ firstNs }) => firstNs),
    ...record.steps.filter(({ action }) => action !== null).map(({ fromNs }) => fromNs),
  ]
  const untilMs = Math.min(...disturbancesNs.map((atNs) => sinceMs(record.originNs, atNs)))
  const crashes = exitsOf(record).filter(
    ({ exitCode, atNs }) => exitCode !== 0 && sinceMs(record.originNs, atNs) < untilMs,
  )
  for (const instance of topology.instances.filter(({ site }) => site === regionB)) {
    const [, second] = crashes.filter(({ container }) => container === targetName(instance))
    if (second !== undefined) return { problem: `${second.container} keeps exiting`, log: second.lastLines }
  }
  return undefined
}

export const standbyStarts: Rule<Input> = {
  id: 'standby-starts',
  kind: 'liveness',
  summary: 'If the second region runs the app, each of its services starts and keeps running until the first fault.',
  remedy: 'Move the writes of its startup to `setup`, or use the pattern `pilot-light`.',
  appliesAtRest: true,
  excusedBy: [],
  isIndependentOfLoad: true,
  presentation: { topics: [] },
  notApplicable: ({ topology }) =>
    runningPatterns.has(topology.secondRegion?.pattern) ? null : 'no second region runs the app',
  judge(input) {
    const failure = regionEvidenceOf(input.record.evidence).standbyFailure ?? findLateFailure(input)
    if (failure === undefined) return pass(`the app started in region ${regionB}`)
    return { ...fail(describeFailure(failure, input.topology.secondRegion!.pattern)), isDecisive: true }
  },
}
