// Explains the moves between the regions from their recorded steps. Pure.
import type { Analysis, AnalysisInput, AnalyzedIncident } from '#judge/measure/analysis.ts'
import { hasTimedOut } from '#judge/measure/history/operations.ts'
import type { PhaseEnd } from '#schema/journal/diagnosis.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import {
  backupResultsSchema,
  type PlanStep,
  type RegionMove,
  type RegionResults,
  regionResultsSchema,
} from './results.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { type CommandStep, commandStep, commandStepKind, preparationPhase } from '#schema/record/timeline.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import {
  alertLeaves,
  failoverLeaves,
  leadingLeaves,
  type LeafStep,
  methodLeaves,
} from '#schema/runbook/runbook-steps.ts'
import { comparisonPhase, regionEvidenceOf } from './evidence.ts'
import { regionA, twinOf } from './topology.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { copierOf, writerOf } from './generation/generate.ts'
import { writeInstructions } from './failover/instructions.ts'
import { measureStandby } from './standby/measurements.ts'
import { transferSettingsOf } from './inventory/suggestions.ts'
import type { FeatureResults } from '#judge/journal/results.ts'

type Input = AnalysisInput<ComposeTopology>

/** A step whose times are in ms from the start of an incident. */
interface TimedStep extends Omit<PlanStep, 'unsuccessful'> {
  readonly phase: string
}

interface Move {
  readonly command: RegionMove['command']
  readonly isToRegionA: boolean
  readonly incident: AnalyzedIncident
  readonly steps: readonly TimedStep[]
}

const isPromotion = ({ phase }: TimedStep): boolean => phase === 'promotion' || phase === 'restore'

/** One step of a command. That of a recovery plan has its path in `at`. */
export interface ExecutedPart extends CommandStep {
  readonly toNs: string
  readonly kind: PlanStep['kind']
}

/** A team may have rewritten the command, so its container shows what it is for. */
function phaseOfScript({ topology, record }: Input, exec: SingleStep['exec']): string {
  const { replicated, copies, pattern } = topology.secondRegion!
  const isIn = (services: readonly string[]): boolean => services.some((name) => name === exec?.in?.split('.')[0])
  if (isIn(replicated.map(twinOf))) return pattern === 'backup' ? 'restore' : 'promotion'
  if (isIn(replicated.map(writerOf))) return 'writer endpoint'
  if (isIn(copies.map(({ service }) => twinOf(copierOf(service))))) return 'stop copies'
  return record.runbook.backup === undefined ? 'script' : 'restore'
}

const phasesByKind: Readonly<Record<string, string>> = {
  fence: 'fence',
  start: 'app start',
  drain: 'traffic',
  manual: 'manual step',
  hold: 'pause',
  'wait-for': 'wait',
}

function classify(input: Input, { at, phase }: CommandStep): Pick<ExecutedPart, 'phase' | 'kind'> {
  const { runbook } = input.record
  const isAmong = (leaves: readonly LeafStep[]): boolean => leaves.some((leaf) => leaf.at === at)
  if (phase === comparisonPhase) return { phase, kind: 'overhead' }
  if (at === undefined) return { phase, kind: phase === preparationPhase ? 'preparation' : 'measured' }
  if (isAmong(alertLeaves(runbook))) return { phase: 'detection', kind: 'detection' }
  if (phase === 'hold' && isAmong(leadingLeaves(runbook))) return { phase: 'decision (assumed)', kind: 'assumed' }
  const { step } = failoverLeaves(runbook).find((leaf) => leaf.at === at)!
  return { phase: phasesByKind[phase] ?? phaseOfScript(input, step.exec), kind: 'measured' }
}

export function partsOf(input: Input): readonly ExecutedPart[] {
  const events = input.record.events.filter(({ kind }) => kind === commandStepKind)
  return events.map(({ atNs, detail }) => {
    const step = commandStep.parse(detail)
    return { ...step, ...classify(input, step), toNs: atNs }
  })
}

/** Adds the time from a fault until the first step of its failover. An alert has been counting during that time. */
function withWait(
  { record: { runbook } }: Input,
  commandAt: string,
  steps: readonly TimedStep[],
): readonly TimedStep[] {
  const first = steps[0]!
  const span = { fromMs: 0, toMs: first.fromMs }
  const followsFault =
    methodLeaves(runbook).find(({ at }) => at === commandAt)?.before?.['wait-for']?.event === 'suspected'
  if (!followsFault) {
    const title = 'Wait until firedrill has confirmed the fault, and someone sends the command'
    return [{ title, kind: 'waited', phase: 'wait for command', ...span }, ...steps]
  }
  if (first.kind === 'detection') return steps.with(0, { ...first, fromMs: 0 })
  return [{ title: 'firedrill confirms the fault', kind: 'overhead', phase: 'test overhead', ...span }, ...steps]
}

function movesOf(input: Input): readonly Move[] {
  return input.record.steps.flatMap(({ at, action, command, fromNs, toNs }) => {
    const incident = input.incidents.findLast(({ t0Ns }) => t0Ns <= BigInt(fromNs))
    if (action === null || incident === undefined) return []
    const own = partsOf(input)
      .filter((step) => BigInt(step.fromNs) >= BigInt(fromNs) && BigInt(step.fromNs) <= BigInt(toNs))
      .map(({ fromNs: beganNs, toNs: endedNs, ...step }): TimedStep => ({
        ...step,
        fromMs: sinceMs(incident.t0Ns, beganNs),
        toMs: sinceMs(incident.t0Ns, endedNs),
      }))
    if (own.length === 0) return []
    const steps = incident.t0Ns < BigInt(fromNs) ? withWait(input, at, own) : own
    return { command: action, isToRegionA: action === 'failback' || command?.to === regionA, incident, steps }
  })
}

function phasesOf({ topology }: Input, { isToRegionA, steps }: Move): readonly PhaseEnd[] {
  const [database] = topology.secondRegion!.replicated
  const promoted = database === undefined || isToRegionA ? database : twinOf(database)
  const trafficIndex = steps.findIndex(({ phase }) => phase === 'traffic')
  return steps.map((step, index): PhaseEnd => {
    const isPreparation = step.kind === 'preparation'
    return {
      name: step.phase,
      atMs: step.toMs,
      service: 'runbook',
      text: isPreparation ? 'users were served, except while firedrill paused the stores for a snapshot' : step.title,
      promoted: isPromotion(step) ? promoted : undefined,
      followsTakeover: trafficIndex >= 0 && index > trafficIndex,
    }
  })
}

/** Adds the time that the app needs to start or to reconnect after the last step of a failover, which is part of the outage. */
function withReconnection({ command, incident, steps }: Move, t0Ms: number): readonly TimedStep[] {
  const fromMs = steps.at(-1)!.toMs
  const toMs = (incident.firstAck?.doneMs ?? -Infinity) - t0Ms
  if (command !== 'failover' || toMs <= fromMs) return steps
  const phase = steps.some((step) => step.phase === 'app start') ? 'app start' : 'reconnection'
  return [...steps, { phase, title: 'Wait until a write succeeds', kind: 'measured', fromMs, toMs }]
}

function measureMove({ record, operations, acks, missing }: Input, move: Move): RegionMove {
  const { command, incident } = move
  const t0Ms = sinceMs(record.originNs, incident.t0Ns)
  const steps = withReconnection(move, t0Ms)
  const failed = operations.filter(({ outcome }) => outcome !== 'ok')
  const promotionMs =
    t0Ms + ((steps.find(isPromotion) ?? steps.find(({ phase }) => phase === 'app start'))?.fromMs ?? Infinity)
  const before = acks.findLast(({ doneMs }) => doneMs < promotionMs)
  const after = acks.find(({ doneMs }) => doneMs >= promotionMs)
  return {
    command,
    incident: incident.id,
    steps: steps.map(({ phase: _phase, ...step }, index) => {
      const untilMs = steps[index + 1]?.fromMs ?? step.toMs
      const { length } = failed.filter((operation) => {
        // A request that was in flight when the app stopped has not failed because of the preparation.
        const isStopped = command !== 'failover' && !hasTimedOut(operation, record.runbook.load.timeout)
        const atMs = (isStopped ? operation.doneMs : operation.intendedMs) - t0Ms
        return atMs >= step.fromMs && atMs < untilMs
      })
      return { ...step, unsuccessful: missing === null ? length : null }
    }),
    interruptedMs: before && after && missing === null ? after.doneMs - before.doneMs : null,
  }
}

export function analyzeRegions(input: Input): Analysis {
  if (input.topology.secondRegion === undefined) return {}
  return {
    phases: new Map(movesOf(input).map((move) => [move.incident.id, phasesOf(input, move)])),
    transfers: transferSettingsOf(input.topology.secondRegion),
  }
}

export function measureRegions(input: Input): RegionResults {
  const moves = movesOf(input).map((move) => measureMove(input, move))
  const snapshotPausesMs = input.record.evidence.snapshotPauses?.map(({ fromMs, toMs }) => Math.round(toMs - fromMs))
  return { moves, instructions: writeInstructions(input), snapshotPausesMs, ...measureStandby(input) }
}

function measureBackup(input: Input): Journal['backup'] {
  const { events, evidence, runbook } = input.record
  const { backup: taken, realBackup: real } = regionEvidenceOf(evidence)
  if (taken === undefined && real === undefined) return undefined
  if (!runbook.case?.isAtRest) return { taken, real }
  // The steps' own events leave out the comparisons between them.
  const restore = failoverLeaves(runbook).flatMap(({ at, step }) => {
    const [began, ended] = events.filter(({ detail }) => detail?.['at'] === at && 'target' in detail)
    return began && ended ? { title: titleOf(step), ms: Math.round(sinceMs(BigInt(began.atNs), ended.atNs)) } : []
  })
  return { taken, real, restore }
}

export const regionResults: FeatureResults = {
  schema: { regions: regionResultsSchema.optional(), backup: backupResultsSchema.optional() },
  measure({ analysisInput: input }) {
    if (input.topology.secondRegion === undefined) return undefined
    // The times of a case at rest include its comparisons.
    const regions = input.record.runbook.case?.isAtRest ? undefined : measureRegions(input as Input)
    return { regions, backup: measureBackup(input as Input) }
  },
}
