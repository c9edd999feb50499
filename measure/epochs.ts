// Determines the cause of each epoch. An epoch without an operator command or a fault is a false failover.
import type { ObservedEpoch } from '#protocol/journal.ts'
import type { Layout } from '#protocol/layout.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { canCauseFailover, type FaultImpactPeriod } from './explanations.ts'
import { sinceMs } from './history.ts'
import type { Span } from './span.ts'

export interface EpochCauses {
  readonly layout: Layout
  /** The runbook's actions: switchover, failover, failback. */
  readonly ordered: readonly Span[]
  /** Non-background faults, each from its first effect until it was verified as healed or expired. */
  readonly faults: readonly FaultImpactPeriod[]
}

/**
 * Finds the `suspect` event that led a controller to take an epoch. Its time matters because the compare-and-swap may
 * wait for an etcd election and complete after the fault has ended.
 */
function suspicionBehind(events: readonly TimelineEvent[], taken: TimelineEvent): TimelineEvent | null {
  const takenNs = BigInt(taken.atNs)
  const last = events.findLast(
    ({ kind, site, atNs }) =>
      (kind === 'suspect' || kind === 'suspicion-ended') && site === taken.site && BigInt(atNs) <= takenNs,
  )
  return last?.kind === 'suspect' ? last : null
}

/** Finds the attempt that orphaned an epoch: its compare-and-swap succeeded, but the response timed out. */
function attemptBehind(events: readonly TimelineEvent[], suspicion: TimelineEvent | null): TimelineEvent | null {
  if (suspicion?.detail?.['rule'] !== 'orphan') return null
  return events.find(({ kind, epoch }) => kind === 'attempt-ended' && epoch === suspicion.epoch) ?? null
}

/**
 * @param before epoch and primary when the drill began; null if unknown
 * @param events in chronological order
 */
export function epochsOf(
  before: { readonly epoch: number; readonly region: string | null } | null,
  events: readonly TimelineEvent[],
  originNs: bigint,
  causes: EpochCauses,
): readonly ObservedEpoch[] {
  const within = (spans: readonly Span[], event: TimelineEvent | null): boolean => {
    if (event === null) return false
    const atMs = sinceMs(originNs, event.atNs)
    return spans.some((span) => atMs >= span.fromMs && atMs <= span.toMs)
  }
  /** Returns the primary region of the last epoch taken before `atNs`. */
  const primaryBefore = (atNs: string): string | null => {
    const taken = events.findLast(
      (each) =>
        each.kind === 'epoch-taken' &&
        each.epoch !== undefined &&
        BigInt(each.atNs) < BigInt(atNs) &&
        primaryOf(each.epoch) !== null,
    )
    return taken?.epoch === undefined ? (before?.region ?? null) : primaryOf(taken.epoch)
  }
  const primaryOf = (epoch: number): string | null => {
    const event = events.find((each) => each.kind === 'promoted' && each.epoch === epoch)
    const region = event?.detail?.['region']
    return typeof region === 'string' ? region : (event?.site ?? null)
  }
  const isMoved = (event: TimelineEvent | null): boolean =>
    event !== null &&
    canCauseFailover(causes.layout, causes.faults, sinceMs(originNs, event.atNs), primaryBefore(event.atNs))
  const byEpoch = new Map<number, ObservedEpoch>()
  if (before !== null) byEpoch.set(before.epoch, { ...before, atNs: null, cause: 'before' })
  for (const event of events) {
    if (event.kind !== 'epoch-taken' || event.epoch === undefined || byEpoch.has(event.epoch)) continue
    if (before !== null && event.epoch < before.epoch) continue
    const suspicion = suspicionBehind(events, event)
    const attempt = attemptBehind(events, suspicion)
    const isOrdered = within(causes.ordered, event) || within(causes.ordered, attempt)
    const hasFault = [event, suspicion, attempt].some(isMoved)
    const cause = isOrdered ? 'ordered' : hasFault ? 'fault' : 'false'
    byEpoch.set(event.epoch, { epoch: event.epoch, region: primaryOf(event.epoch), atNs: event.atNs, cause })
  }
  return [...byEpoch.values()].toSorted((left, right) => left.epoch - right.epoch)
}
