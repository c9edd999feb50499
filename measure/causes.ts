// Finds the start of each incident (consecutive faults or an operator command) and the end of each fault.
import type { FaultRecord, IncidentCause } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { allLeaves, methodLeaves, type LeafStep } from '#runbook/method.ts'
import { titleOf } from '#runbook/titles.ts'
import { sinceMs } from './history.ts'
import type { DrillRecord } from './record/record.ts'

/** Recovery work continues for this long after a heal: containers start and replicas catch up. */
export const healAftermathMs = 30_000

export interface Cause {
  readonly id: string
  readonly kind: IncidentCause
  readonly title: string
  readonly t0Ns: bigint
  readonly t0Ms: number
  /** Time at which the last of the consecutive faults took effect; `t0Ms` for other causes. */
  readonly lastMs: number
  /** Time that the first fault took to reach all of its targets. */
  readonly widthMs: number
  /** The operator command was rejected or got no response. */
  readonly refused: boolean
  /** An operator command explicitly accepted data loss, and the controllers used that permission. */
  readonly acceptsLoss: boolean
}

/** Groups fault steps that directly follow one another in the same branch. */
function groupConsecutiveFaults(leaves: readonly LeafStep[]): readonly (readonly LeafStep[])[] {
  const rows: LeafStep[][] = []
  for (const leaf of leaves) {
    if (leaf.step.fault === undefined) continue
    const row = rows.at(-1)
    if (row !== undefined && leaf.before?.fault !== undefined && leaf.before === row.at(-1)?.step) row.push(leaf)
    else rows.push([leaf])
  }
  return rows
}

function faultCauses(record: DrillRecord): readonly Cause[] {
  const counted = record.faults.filter(({ background }) => !background)
  const injected = new Map(counted.filter(({ outside }) => !outside).map((fault) => [fault.id, fault]))
  const rows = groupConsecutiveFaults(methodLeaves(record.runbook)).map((row) =>
    row.flatMap(({ step }) => injected.get(step.fault?.id ?? '') ?? []),
  )
  const inRows = new Set(rows.flat().map(({ id }) => id))
  const alone = counted.filter(({ id, outside }) => outside || !inRows.has(id)).map((fault) => [fault])
  return [...rows, ...alone].flatMap((row) => {
    const [first] = row.toSorted((left, right) => (BigInt(left.firstNs) < BigInt(right.firstNs) ? -1 : 1))
    if (first === undefined) return []
    const t0Ns = BigInt(first.firstNs)
    return [
      {
        id: row.map(({ id }) => id).join('+'),
        kind: first.outside ? ('outside' as const) : ('fault' as const),
        title: row
          .map(({ kind, target, outside }) => `${kind} of ${target}${outside ? ', external to this drill' : ''}`)
          .join(', '),
        t0Ns,
        t0Ms: sinceMs(record.originNs, t0Ns),
        lastMs: Math.max(...row.map(({ firstNs }) => sinceMs(record.originNs, firstNs))),
        widthMs: sinceMs(t0Ns, first.lastNs),
        refused: false,
        acceptsLoss: false,
      },
    ]
  })
}

/** Latest epoch in which an operator accepted data loss after a disk failure; 0 if never. */
export function lastAcceptedLossEpoch(record: Pick<DrillRecord, 'events'>): number {
  return lossesAccepted(record).reduce((highest, { epoch = 0 }) => Math.max(highest, epoch), 0)
}

/** Events in which controllers actually accepted data loss. A command may permit loss without needing it. */
function lossesAccepted({ events }: Pick<DrillRecord, 'events'>): readonly TimelineEvent[] {
  return events.filter(({ kind, detail }) => kind === 'fenced' && detail?.['way'] === 'loss-accepted')
}

function commandCauses(record: DrillRecord): readonly Cause[] {
  const accepted = lossesAccepted(record).map(({ atNs }) => BigInt(atNs))
  const commandTimes = record.steps.filter(({ action }) => action !== null).map(({ fromNs }) => BigInt(fromNs))
  const stepAt = new Map(allLeaves(record.runbook).map((leaf) => [leaf.at, leaf.step]))
  return record.steps.flatMap(({ at, action, fromNs, title, failed }) => {
    if (action === null) return []
    const step = stepAt.get(at)
    const t0Ns = BigInt(fromNs)
    return [
      {
        id: action,
        kind: action,
        title: step === undefined ? title : titleOf(step),
        t0Ns,
        t0Ms: sinceMs(record.originNs, t0Ns),
        lastMs: sinceMs(record.originNs, t0Ns),
        widthMs: 0,
        refused: failed !== null,
        acceptsLoss:
          step?.action?.['accept-data-loss'] === true &&
          accepted.some((at) => at > t0Ns && !commandTimes.some((next) => t0Ns < next && next < at)),
      },
    ]
  })
}

/** Makes duplicate IDs unique by appending a number, as in `failback-2`. */
export function withUniqueIds<Named extends { readonly id: string }>(all: readonly Named[]): readonly Named[] {
  const taken = new Set<string>()
  return all.map((each) => {
    let { id } = each
    for (let count = 2; taken.has(id); count += 1) id = `${each.id}-${count}`
    taken.add(id)
    return id === each.id ? each : { ...each, id }
  })
}

/** Returns the faults and operator commands that start incidents, in chronological order. */
export function causesOf(record: DrillRecord): readonly Cause[] {
  const all = [...faultCauses(record), ...commandCauses(record)]
  return withUniqueIds(all.toSorted((left, right) => left.t0Ms - right.t0Ms))
}

export interface FaultEnd {
  readonly fault: FaultRecord
  /** Time at which the heal started or the fault expired. */
  readonly fromMs: number
  /** Time at which the end of the fault was verified. */
  readonly toMs: number
}

export interface FaultSpan {
  readonly fault: FaultRecord
  /** Time at which the fault first took effect. */
  readonly fromMs: number
  /** Time at which the heal started or the fault expired; the end of the drill if neither was observed. */
  readonly toMs: number
}

/** Active periods of faults, sorted by start time. @param background whether to include background faults */
export function faultSpans(record: DrillRecord, background = false): readonly FaultSpan[] {
  const ends = new Map(faultEnds(record).map(({ fault, fromMs }) => [fault, fromMs]))
  return record.faults
    .filter((fault) => background || !fault.background)
    .map((fault) => ({
      fault,
      fromMs: sinceMs(record.originNs, fault.firstNs),
      toMs: ends.get(fault) ?? sinceMs(record.originNs, record.endNs),
    }))
    .toSorted((left, right) => left.fromMs - right.fromMs)
}

/** Whether the injection could not be verified. Any partial effect is assumed to last until the heal. */
export function isUnproven({ firstNs, endedNs }: FaultRecord): boolean {
  return endedNs === firstNs
}

/** Returns the end times of all faults that ended during the drill. */
export function faultEnds(record: DrillRecord): readonly FaultEnd[] {
  const leafOfHeal = new Map(
    allLeaves(record.runbook).flatMap(({ at, step }) => (step.heal === undefined ? [] : [[step.heal, at] as const])),
  )
  const at = (ns: string): number => sinceMs(record.originNs, ns)
  return record.faults.flatMap((fault) => {
    if (fault.backNs !== null) return [{ fault, fromMs: at(fault.backNs), toMs: at(fault.backNs) }]
    const step = record.steps.find((each) => each.at === leafOfHeal.get(fault.id))
    const began = fault.healBeganNs ?? step?.fromNs ?? fault.healedNs
    const ends = [began, isUnproven(fault) ? null : fault.endedNs].filter((ns) => ns !== null)
    if (ends.length === 0) return []
    const fromMs = Math.min(...ends.map(at))
    return [{ fault, fromMs, toMs: Math.max(fromMs, fault.healedNs === null ? fromMs : at(fault.healedNs)) }]
  })
}
