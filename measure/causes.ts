// What began an outage: rows of faults, and orders. And what may have ended one: heals, and faults that ended by themselves.
import type { FaultRecord, IncidentCause } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { allLeaves, methodLeaves, type Leaf } from '#runbook/method.ts'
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
  /** When the last fault of its row struck; else t0. */
  readonly lastMs: number
  /** How wide the first fault's own effect was. */
  readonly widthMs: number
  /** The order was refused, or its answer was not received. */
  readonly refused: boolean
  /** By an order that was carried out: what it loses was given up by name. */
  readonly acceptsLoss: boolean
}

/** Leaves of fault steps that follow one another in one branch. */
function rowsOf(leaves: readonly Leaf[]): readonly (readonly Leaf[])[] {
  const rows: Leaf[][] = []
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
  const rows = rowsOf(methodLeaves(record.runbook)).map((row) =>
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
          .map(({ kind, target, outside }) => `${kind} of ${target}${outside ? ', not by this drill' : ''}`)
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

/** In this epoch, the last such one, controllers went on without what lost disks had held; 0: in none. What is older may be missing. */
export function givenUpBelow(record: Pick<DrillRecord, 'events'>): number {
  return lossesAccepted(record).reduce((highest, { epoch = 0 }) => Math.max(highest, epoch), 0)
}

/** When controllers went on without what lost disks had held. An order that permits it may not have needed it. */
function lossesAccepted({ events }: Pick<DrillRecord, 'events'>): readonly TimelineEvent[] {
  return events.filter(({ kind, detail }) => kind === 'fenced' && detail?.['way'] === 'loss-accepted')
}

function orderCauses(record: DrillRecord): readonly Cause[] {
  const accepted = lossesAccepted(record).map(({ atNs }) => BigInt(atNs))
  const orders = record.steps.filter(({ action }) => action !== null).map(({ fromNs }) => BigInt(fromNs))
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
          accepted.some((at) => at > t0Ns && !orders.some((next) => t0Ns < next && next < at)),
      },
    ]
  })
}

/** A second one of the same name is called `failback-2`, or by the next number that is free. */
export function withOwnIds<Named extends { readonly id: string }>(all: readonly Named[]): readonly Named[] {
  const taken = new Set<string>()
  return all.map((each) => {
    let { id } = each
    for (let count = 2; taken.has(id); count += 1) id = `${each.id}-${count}`
    taken.add(id)
    return id === each.id ? each : { ...each, id }
  })
}

/** In order of time. */
export function causesOf(record: DrillRecord): readonly Cause[] {
  const all = [...faultCauses(record), ...orderCauses(record)]
  return withOwnIds(all.toSorted((left, right) => left.t0Ms - right.t0Ms))
}

export interface FaultEnd {
  readonly fault: FaultRecord
  /** When its heal began, or it ended by itself. */
  readonly fromMs: number
  /** When that was shown. */
  readonly toMs: number
}

export interface FaultSpan {
  readonly fault: FaultRecord
  /** Its first effect. */
  readonly fromMs: number
  /** When its heal began, or it ended by itself; the drill's end, if none of these was seen. */
  readonly toMs: number
}

/** Where each fault was in force, in order of their beginnings. @param background those that are conditions too */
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

/** It was never shown to be whole; what of it was there lasted until it was healed. */
export function isUnproven({ firstNs, endedNs }: FaultRecord): boolean {
  return endedNs === firstNs
}

/** Of every fault that was over before the drill's end. */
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
