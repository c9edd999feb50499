// The rule that a recovery plan works. Pure.
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import { replicaOptionsFile } from '#databases/replication.ts'
import { fail, type Outcome, pass, type Rule, unknown } from '#judge/rules/rule.ts'
import { alertLeaves } from '#schema/runbook/runbook-steps.ts'
import { regionA, regionB } from '../topology.ts'
import { formatList } from '#schema/values.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { type ExecutedPart, partsOf } from '../analysis.ts'
import { regionEvidenceOf, type ReplicaRemnant, type Takeover } from '../evidence.ts'

type Input = AnalysisInput<ComposeTopology>

/** Something that the plan should have done. */
interface Omission {
  readonly symptom: string
  /** The phase of the step that does it. */
  readonly phase: string
  readonly remedy: string
  /** Set if the omission may be harmless, because a setting of the server can make up for it. */
  readonly isDoubtful?: true
}

/** Each symptom is a predicate of the store. */
const remnantOmissions: Readonly<Record<ReplicaRemnant, Omit<Omission, 'phase'>>> = {
  'running-link': {
    symptom: `accepts writes but is still a replica, so it would apply the writes of region ${regionA} when that returns`,
    remedy: 'ends its replication',
  },
  'stopped-link': {
    symptom: `still has region ${regionA} as its source, so it may replicate again after a restart`,
    remedy: 'removes that source',
    isDoubtful: true,
  },
  options: {
    symptom: 'is still configured as a replica, so it may refuse writes after a restart',
    remedy: `empties ${replicaOptionsFile}, which stands for those settings in production`,
    isDoubtful: true,
  },
}

function omissionsOf({
  replicas,
  remnants,
  oldPrimaries,
  copiers,
  proxies,
  isTrafficMoved,
}: Takeover): readonly Omission[] {
  const traffic = { symptom: `the users are still sent to region ${regionA}`, phase: 'traffic', remedy: 'moves them' }
  return [
    ...oldPrimaries.map((store) => ({
      symptom: `${store} still ran as a primary in region ${regionA} after the failover, which allows a split brain`,
      phase: 'fence',
      remedy: `fences region ${regionA} first`,
    })),
    ...replicas.map((store) => ({
      symptom: `${store} was not promoted, so the app in region ${regionB} cannot write to it`,
      phase: 'promotion',
      remedy: 'promotes it',
    })),
    ...remnants.map(({ store, remnant }) => {
      const omission = remnantOmissions[remnant]
      return { ...omission, symptom: `${store} ${omission.symptom}`, phase: 'promotion' }
    }),
    ...proxies.map((proxy) => ({
      symptom: `${proxy} still leads to region ${regionA}`,
      phase: 'writer endpoint',
      remedy: `points it at region ${regionB}`,
    })),
    ...copiers.map((copier) => ({
      symptom: `${copier} still copies files, so region ${regionA} would overwrite newer ones when it returns`,
      phase: 'stop copies',
      remedy: 'stops it',
    })),
    ...(isTrafficMoved ? [] : [traffic]),
  ]
}

export const isComplete = (takeover: Takeover): boolean => omissionsOf(takeover).length === 0

/** Names the steps that may have been meant to do it: those of its phase, or else the team's scripts and manual steps. */
function describeOmission({ symptom, phase, remedy }: Omission, parts: readonly ExecutedPart[]): string {
  const own = parts.filter((part) => part.phase === phase)
  const suspects = own.length > 0 ? own : parts.filter((part) => ['script', 'manual step'].includes(part.phase))
  const titles = formatList(suspects.map(({ title }) => `"${title}"`))
  const doubt = suspects.length === 0 ? '' : `. ${titles} ended without an error, but did not change that`
  return `${symptom}${doubt}. The plan needs a step that ${remedy}`
}

/** A later fence leaves a gap in which both regions accept writes, although no reading may fall into it. */
function judgeOrder({ record, topology }: Input, parts: readonly ExecutedPart[]): readonly Outcome[] {
  const fence = parts.find(({ phase }) => phase === 'fence')
  const promotion = record.events.find(({ kind }) => kind === 'promoted')
  // A server that awaits its dump is no replica, and has no users yet.
  if (fence === undefined || promotion === undefined || topology.secondRegion!.pattern === 'backup') return []
  const isLate = BigInt(promotion.atNs) > BigInt(parts[0]!.fromNs) && BigInt(promotion.atNs) < BigInt(fence.toNs)
  return isLate
    ? [fail(`${promotion.reason} before the fence, which allows a split brain. Fence region ${regionA} first`)]
    : []
}

export const planWorks: Rule<Input> = {
  id: 'plan-works',
  kind: 'safety',
  summary:
    'Every step of the recovery plan succeeds. The old primary then no longer runs, the replicas are promoted and would remain so after a restart, the copies have stopped, and the users have moved.',
  remedy: 'Correct the step in `recovery-plan.yaml`, or add the missing one.',
  appliesAtRest: true,
  excusedBy: [],
  isIndependentOfLoad: true,
  presentation: { isRootCause: true },
  notApplicable: ({ record: { runbook, steps } }) =>
    runbook.failover !== undefined && steps.some(({ action }) => action === 'failover') ? null : 'no recovery plan ran',
  judge(input) {
    const { runbook, steps, evidence } = input.record
    const parts = partsOf(input).filter(({ at }) => at !== undefined)
    const failed = parts.find((part) => part.failed !== undefined)
    if (failed !== undefined && alertLeaves(runbook).some(({ at }) => at === failed.at))
      return { status: 'not-applicable', reason: 'no alert started the plan' }
    if (failed !== undefined) return fail(`the step "${failed.title}" failed: ${failed.failed}`)
    if (steps.some(({ action, failed: error }) => action === 'failover' && error !== null))
      return unknown('the plan did not finish')
    const { takeover } = regionEvidenceOf(evidence)
    if (takeover === undefined) return unknown('the effect of the plan could not be observed')
    const problems = [
      ...omissionsOf(takeover).map((omission) => ({
        ...(omission.isDoubtful ? unknown : fail)(describeOmission(omission, parts)),
        // A script may still be at work on anything else.
        isDecisive: omission.phase === 'fence',
      })),
      ...judgeOrder(input, parts),
    ]
    return problems.length > 0 ? problems : pass(`the plan moved the app to region ${regionB}`)
  },
}
