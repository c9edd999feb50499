// Builds a drill's trace, with a child span for each step, fault and incident.
import type { FaultRecord, Incident, Journal, StepRecord } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { unknownReason } from '#harness/report/format-metrics.ts'
import { describeEarlyEnd, faultEndNs } from '#harness/report/measurement-warnings.ts'
import { phaseSpans } from '#harness/report/format.ts'
import { type SpanPlan, withEvents, drillAttributes } from './span-plan.ts'

export function drillSpan(journal: Journal, events: readonly TimelineEvent[], originNs: bigint): SpanPlan {
  const toNs = originNs + BigInt(Math.round(journal.durationMs * 1e6))
  const children = [
    ...journal.steps.map(stepSpan),
    ...journal.faults.map((fault) => faultSpan(fault, toNs)),
    ...journal.incidents.map((incident, index) => incidentSpan(journal, incident, index)),
  ].toSorted((left, right) => Number(left.fromNs - right.fromNs))
  const collected = Object.values(journal.collection)
  const missed = journal.objectives.filter((each) => each.status === 'missed').map((each) => each.name)
  return {
    name: `drill ${journal.runbook}`,
    fromNs: originNs,
    toNs,
    attributes: {
      ...drillAttributes(journal),
      'firedrill.stack': journal.stack.label,
      'firedrill.seed': journal.seed,
      'firedrill.verdict': journal.verdict,
      ...secondsAttribute('firedrill.rto.restored_seconds', journal.rto.restoredMs),
      ...secondsAttribute('firedrill.rto.first_write_seconds', journal.rto.firstWriteMs),
      ...secondsAttribute('firedrill.rto.resolution_seconds', journal.rto.resolutionMs),
      ...secondsAttribute('firedrill.rto.still_out_seconds', journal.rto.stillOutMs),
      ...(collected.length === 0
        ? {}
        : { 'firedrill.operations.missing': collected.reduce((sum, each) => sum + each.missing, 0) }),
      'firedrill.unknown': Object.keys(journal.unknown),
      'firedrill.objectives.missed': missed,
    },
    events: events.filter((event) => event.source === 'harness'),
    error: journal.verdict === 'pass' ? null : (journal.interruption ?? `verdict ${journal.verdict}`),
    children,
  }
}

/** Omits the attribute if the value is unknown. */
function secondsAttribute(name: string, ms: number | null): Readonly<Record<string, number>> {
  return ms === null ? {} : { [name]: ms / 1000 }
}

function stepSpan(step: StepRecord): SpanPlan {
  return {
    name: `step ${step.kind}`,
    fromNs: BigInt(step.fromNs),
    toNs: BigInt(step.toNs),
    attributes: {
      'firedrill.step.kind': step.kind,
      'firedrill.step.title': step.title,
      ...(step.skipped === undefined ? {} : { 'firedrill.step.skipped': step.skipped }),
    },
    events: [],
    error: step.failed,
    children: [],
  }
}

/** Spans the time that the fault was active, or until the end of the drill if it never ended. */
function faultSpan(fault: FaultRecord, endNs: bigint): SpanPlan {
  const toNs = faultEndNs(fault)
  const unhealed = fault.healedNs === null && !fault.momentary ? 'not proven healed' : null
  return {
    name: `fault ${fault.kind}`,
    fromNs: BigInt(fault.firstNs),
    toNs: toNs === null ? endNs : BigInt(toNs),
    attributes: {
      'firedrill.fault.id': fault.id,
      'firedrill.fault.kind': fault.kind,
      'firedrill.fault.target': fault.target,
      'firedrill.fault.background': fault.background,
      'firedrill.fault.proof': fault.proof,
      'firedrill.fault.heal_proof': fault.healProof ?? '',
    },
    events: [],
    error: describeEarlyEnd(fault) ?? unhealed,
    children: [],
  }
}

/** Spans from t0 until service was restored, or until observation ended if no recovery was measured. */
function incidentSpan(journal: Journal, incident: Incident, index: number): SpanPlan {
  const { id, cause, title, t0, restoredMs, stillOutMs } = incident
  const fromNs = BigInt(t0.ns)
  const lastedMs = restoredMs ?? stillOutMs
  const why = unknownReason(journal, `incidents[${index}].restoredMs`) ?? 'no recovery was observed'
  return {
    name: `incident ${cause}`,
    fromNs,
    toNs: lastedMs === null ? BigInt(incident.untilNs) : fromNs + BigInt(Math.round(lastedMs * 1e6)),
    attributes: {
      'firedrill.incident.id': id,
      'firedrill.incident.cause': cause,
      'firedrill.incident.title': title,
      ...secondsAttribute('firedrill.incident.first_write_seconds', incident.firstWriteMs),
      ...secondsAttribute('firedrill.incident.restored_seconds', restoredMs),
      ...secondsAttribute('firedrill.incident.resolution_seconds', incident.resolutionMs),
      ...secondsAttribute('firedrill.incident.still_out_seconds', stillOutMs),
      ...secondsAttribute('firedrill.incident.longest_gap_seconds', incident.longestGapMs),
      ...countAttribute('firedrill.incident.failed', incident.failed),
      ...countAttribute('firedrill.incident.split_brain', incident.splitBrain.count),
      ...Object.assign(
        {},
        ...Object.entries(incident.rpo).map(([store, loss]) =>
          countAttribute(`firedrill.incident.lost.${store}`, loss.lostCount),
        ),
      ),
    },
    events: [],
    error: stillOutMs !== null ? 'not recovered when the load ended' : restoredMs === null ? why : null,
    children: [],
  }
}

/** Returns a trace for each incident that has phases. The phases are its child spans. */
export function failoverSpans(journal: Journal, events: readonly TimelineEvent[]): readonly SpanPlan[] {
  return journal.incidents.flatMap(({ id, t0, phases }) => {
    const at = (ms: number): bigint => BigInt(t0.ns) + BigInt(Math.round(ms * 1e6))
    const attributes = { ...drillAttributes(journal), 'firedrill.incident.id': id }
    const common = { attributes, events: [], error: null, children: [] }
    const children = phaseSpans(phases).map(({ name, fromMs, toMs }) => ({
      ...common,
      name,
      fromNs: at(fromMs),
      toNs: at(toMs),
    }))
    const toNs = children.at(-1)?.toNs
    return toNs === undefined ? [] : withEvents({ ...common, name: 'failover', fromNs: at(0), toNs, children }, events)
  })
}

function countAttribute(name: string, value: number | null): Readonly<Record<string, number>> {
  return value === null ? {} : { [name]: value }
}
