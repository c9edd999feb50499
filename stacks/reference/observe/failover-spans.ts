// Builds one trace per failover or switchover. Its phases are child spans, and control plane decisions are span events.
import type { ObservedEpoch, Journal, Phases } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { faultEndNs } from '#harness/report/measurement-warnings.ts'
import { type SpanPlan, withEvents, drillAttributes } from '#lab/telemetry/span-plan.ts'

const phaseNames = ['detect', 'decide', 'fence', 'promote', 'steer', 'recover'] as const
type PhaseName = (typeof phaseNames)[number]
type Marks = readonly (readonly [PhaseName, bigint | null])[]

/** @param events sorted by time */
export function failoverSpans(journal: Journal, events: readonly TimelineEvent[]): readonly SpanPlan[] {
  const controllerEvents = events.filter((event) => event.source === 'controller')
  const promotions = controllerEvents.filter((event) => event.kind === 'promoted' && event.epoch !== undefined)
  const measured = measuredMoves(journal, promotions)
  return promotions.flatMap((promoted, index) => {
    const epoch = promoted.epoch ?? 0
    const before = promotions.slice(0, index).at(-1) ?? null
    const move = { journal, controllerEvents, promoted, epoch, before }
    const outage = measured.get(epoch)
    const span = outage === undefined ? observedSpan(move) : measuredSpan(move, outage)
    return span === null ? [] : [withEvents(span, events.filter(isOfControlPlane))]
  })
}

function isOfControlPlane(event: TimelineEvent): boolean {
  return event.source === 'controller' || event.source === 'agent'
}

interface MoveContext {
  readonly journal: Journal
  /** All controller events of the drill. */
  readonly controllerEvents: readonly TimelineEvent[]
  readonly promoted: TimelineEvent
  readonly epoch: number
  /** The promotion before this one. */
  readonly before: TimelineEvent | null
}

interface Outage {
  readonly fromNs: bigint
  readonly phases: Phases
}

/** Returns the incidents that have at least one measured phase. */
function outagesOf({ incidents }: Journal): readonly Outage[] {
  return incidents.flatMap(({ t0, phases }) =>
    Object.values(phases).every((ms) => ms === null) ? [] : [{ fromNs: BigInt(t0.ns), phases }],
  )
}

/** Maps each outage to the first epoch promoted after its t0. If two outages share an epoch, the earlier one is used. */
function measuredMoves(journal: Journal, promotions: readonly TimelineEvent[]): ReadonlyMap<number, Outage> {
  const found = new Map<number, Outage>()
  for (const outage of outagesOf(journal)) {
    const epoch = promotions.find((event) => BigInt(event.atNs) >= outage.fromNs)?.epoch
    if (epoch !== undefined && !found.has(epoch)) found.set(epoch, outage)
  }
  return found
}

/** Builds a span from t0 until service was restored, using the journal's phase durations. */
function measuredSpan(move: MoveContext, { fromNs, phases }: Outage): SpanPlan {
  let sumMs = 0
  const marks = phaseNames.map((name): Marks[number] => {
    const lengthMs = phases[`${name}Ms`]
    if (lengthMs === null) return [name, null]
    sumMs += lengthMs
    return [name, fromNs + BigInt(Math.round(sumMs * 1e6))]
  })
  return planOf(move, fromNs, marks)
}

/** Builds a span from controller events, for a move without measured phases such as a failback. It ends with steering. */
function observedSpan(move: MoveContext): SpanPlan | null {
  const { controllerEvents, epoch, promoted, before } = move
  const ofEpoch = controllerEvents.filter((event) => event.epoch === epoch && event.site === promoted.site)
  const at = (kind: string): bigint | null => {
    const event = ofEpoch.find((each) => each.kind === kind)
    return event === undefined ? null : BigInt(event.atNs)
  }
  const startEvent = beginning(move)
  const taken = at('epoch-taken')
  const fromNs = startEvent === null ? taken : BigInt(startEvent.atNs)
  if (fromNs === null || (before !== null && fromNs < BigInt(before.atNs))) return null
  return planOf(move, fromNs, [
    ['decide', taken],
    ['fence', at('fenced')],
    ['promote', BigInt(promoted.atNs)],
    ['steer', at('steered')],
  ])
}

/** Finds the event that started the move: the promoting controller's switchover command or first suspicion. */
function beginning({ controllerEvents, promoted, before }: MoveContext): TimelineEvent | null {
  const sinceNs = before === null ? 0n : BigInt(before.atNs)
  const candidates = controllerEvents.filter(
    (event) =>
      event.site === promoted.site &&
      (event.kind === 'switchover' || event.kind === 'suspect') &&
      BigInt(event.atNs) > sinceNs &&
      BigInt(event.atNs) <= BigInt(promoted.atNs),
  )
  // Ignore suspicions that ended without a failover.
  const ended = controllerEvents.findLast(
    (event) =>
      event.kind === 'suspicion-ended' && event.site === promoted.site && BigInt(event.atNs) <= BigInt(promoted.atNs),
  )
  return candidates.find((event) => ended === undefined || BigInt(event.atNs) > BigInt(ended.atNs)) ?? null
}

/** Makes the phases contiguous. The time of a phase without an end mark is attributed to the next phase. */
function planOf(move: MoveContext, fromNs: bigint, marks: Marks): SpanPlan {
  const { journal, epoch, promoted, before } = move
  const epochEntry = journal.epochs.find((each) => each.epoch === epoch)
  const isPlanned = beginning(move)?.kind === 'switchover'
  const attributes = {
    ...drillAttributes(journal),
    'firedrill.epoch': epoch,
    'firedrill.cause': epochEntry?.cause ?? 'unknown',
    'firedrill.region.from': regionBefore(journal.epochs, epoch) ?? regionOf(before) ?? '',
    'firedrill.region.to': regionOf(promoted) ?? epochEntry?.region ?? '',
    'firedrill.controller': promoted.site,
    'firedrill.faults': journal.faults
      .filter((fault) => BigInt(fault.firstNs) <= BigInt(promoted.atNs) && isUnhealedAt(faultEndNs(fault), fromNs))
      .map((fault) => `${fault.kind} of ${fault.target}`),
  }
  let previousNs = fromNs
  const children = marks.flatMap(([name, markNs]): readonly SpanPlan[] => {
    if (markNs === null) return []
    const phaseStartNs = previousNs
    previousNs = markNs > phaseStartNs ? markNs : phaseStartNs
    const own = { 'firedrill.epoch': epoch, 'firedrill.phase': name }
    return [{ name, fromNs: phaseStartNs, toNs: previousNs, attributes: own, events: [], error: null, children: [] }]
  })
  const name = isPlanned ? 'switchover' : 'failover'
  const error = epochEntry?.cause === 'false' ? 'no fault or operator command explains this failover' : null
  return { name, fromNs, toNs: previousNs, attributes, events: [], error, children }
}

function isUnhealedAt(healedNs: string | null, atNs: bigint): boolean {
  return healedNs === null || BigInt(healedNs) >= atNs
}

function regionOf(promoted: TimelineEvent | null): string | null {
  const region = promoted?.detail?.['region']
  return typeof region === 'string' ? region : null
}

function regionBefore(epochs: readonly ObservedEpoch[], epoch: number): string | null {
  return epochs.filter((each) => each.epoch < epoch && each.region !== null).at(-1)?.region ?? null
}
