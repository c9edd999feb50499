// The rule that the app starts in a standby region, and the description of a failed start. Pure.
import { type AnalysisInput, exitsOf, fail, isErrorLine, pass, type Rule } from '#stacks/plugin.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { StandbyFailure } from '#schema/record/evidence.ts'
import { regionB, type RegionPattern } from '#schema/topology/second-region.ts'
import { targetName } from '#schema/topology/service.ts'
import { EnvironmentError } from '#util/errors.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { ComposeTopology } from '../topology.ts'

type Input = AnalysisInput<ComposeTopology>

const maxQuotedLength = 300

function describeFailure({ problem, log }: StandbyFailure, pattern: RegionPattern): string {
  const line = log.findLast(isErrorLine) ?? log.at(-1)
  const sentences = [`the standby in region ${regionB} did not start, because ${problem}`]
  if (line !== undefined) sentences.push(`It logged ${quoteOutput(line.slice(0, maxQuotedLength))}`)
  if (pattern === 'active-passive')
    sentences.push(
      'An app that writes while it starts, as in a migration, cannot run on a read-only replica',
      'Move that to "setup", or use the pattern pilot-light',
    )
  return sentences.join('. ')
}

export class StandbyFailed extends EnvironmentError {
  readonly failure: StandbyFailure

  constructor(failure: StandbyFailure, pattern: RegionPattern) {
    super(describeFailure(failure, pattern))
    this.failure = failure
  }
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
  summary: 'The app starts in a standby region, on a read-only replica.',
  remedy: 'Move the writes of its startup to `setup`, or use the pattern `pilot-light`.',
  excusedBy: [],
  isIndependentOfLoad: true,
  notApplicable: ({ topology }) =>
    topology.secondRegion?.pattern === 'active-passive' ? null : 'no second region runs the app on a replica',
  judge(input) {
    const failure = input.record.evidence.standbyFailure ?? findLateFailure(input)
    if (failure === undefined) return pass(`the app started in region ${regionB}`)
    return { ...fail(describeFailure(failure, input.topology.secondRegion!.pattern)), isDecisive: true }
  },
}
