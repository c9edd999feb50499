// Each incident's own figures: when service and writes came back, area by area, and the longest time without acks.
import type { Stall } from '#protocol/journal.ts'
import type { Area } from '#protocol/sites.ts'
import type { Cause } from './causes.ts'
import { holesIn, isLate, missingWords, type Account } from './collection.ts'
import { firstWrite, type FirstWrite } from './first-write.ts'
import { lessLoad, type Starvation } from './starvation.ts'
import { longestGap, nothingWritten, writesOf, type Gap, type Writes } from './gaps.ts'
import { isAcked, type AckedWrite, type ClientOperation } from './history.ts'
import { restoredTiming, Service, windowMs, type Stretch, type Thresholds } from './service.ts'
import { firstAfter } from './sorted.ts'
import { coveredMs, spanSince, type Span } from './span.ts'
import { laterOf, moreOrLess, orLess, stillOut, unknownTiming, worstOf, type Timing } from '#runbook/timing.ts'

/** Above this share of an outage in which the measuring was disturbed, its figures say nothing of the service. */
const disturbedShare = 0.1
/** Lateness of clients alone that is shorter does not: it is part of the figures' doubt. */
const lateForMs = 1000

/** Service that has been there for so long has come back for good: what happens later is something else. */
export const settledMs = 30_000

/** What all incidents of a drill are measured from. */
export interface Scene {
  readonly account: Account
  /** By area that had load; without reads of lost writes, what the client shed, and what was ok though the client was late with it. */
  readonly services: ReadonlyMap<Area, Service>
  readonly thresholds: Thresholds
  /** In order of their acks. */
  readonly acks: ReadonlyMap<Area | 'all', readonly AckedWrite[]>
  readonly writes: Writes
  readonly writesOf: ReadonlyMap<Area, Writes>
  /** Writes that were sent, in order of that. */
  readonly sent: ReadonlyMap<Area | 'all', readonly ClientOperation[]>
  readonly load: { readonly fromMs: number; readonly toMs: number }
  /** After this time a client gives an operation up. */
  readonly timeoutMs: number
  /** Faults' rows and orders, in order of time. */
  readonly causes: readonly Cause[]
  /** Where faults that are not background ended. */
  readonly endsMs: readonly number[]
  /** In which the measuring stood still, in order of time. */
  readonly stalled: readonly Span[]
  /** These, and in which a client was late. */
  readonly disturbed: readonly Span[]
  readonly starvation: Starvation
  /** Epochs above all before them, and from when on each was in force; in order of time. */
  readonly epochs: readonly { readonly epoch: number; readonly fromMs: number }[]
}

const inOrder = (spans: readonly Span[]): readonly Span[] => spans.toSorted((left, right) => left.fromMs - right.fromMs)

/** A loop of the harness that stands still, and a wall clock that is set, change nothing of what clients measure. */
function stalledSpans(stalls: readonly Stall[], originNs: bigint): readonly Span[] {
  return inOrder(
    stalls
      .filter(({ part, kind }) => part !== 'harness' && kind !== 'clock-step')
      .map((each) => {
        const { fromMs, toMs } = spanSince(originNs, each)
        // The monotonic clock stands still while the machine sleeps.
        return { fromMs, toMs: Math.max(toMs, fromMs + each.ms) }
      }),
  )
}

function lateSpans(operations: readonly ClientOperation[]): readonly Span[] {
  return operations
    .filter(isLate)
    .map(({ intendedMs, startedMs }) => ({ fromMs: intendedMs, toMs: startedMs ?? intendedMs }))
}

function sentWrites(operations: readonly ClientOperation[]): readonly ClientOperation[] {
  return operations
    .filter(({ kind, shed }) => kind === 'write' && shed !== true)
    .toSorted((left, right) => left.sentMs - right.sentMs)
}

export function sceneOf(
  account: Account,
  served: readonly ClientOperation[],
  acks: readonly AckedWrite[],
  thresholds: Thresholds,
  rest: Pick<Scene, 'load' | 'timeoutMs' | 'causes' | 'endsMs' | 'starvation'> & {
    readonly stalls: readonly Stall[]
    readonly originNs: bigint
    readonly epochBefore: number
    /** Epochs that controllers took. */
    readonly taken: readonly { readonly epoch: number; readonly atMs: number }[]
  },
): Scene {
  const { stalls, originNs, epochBefore, taken, ...more } = rest
  const used = [...account.areas.keys()]
  const stalled = stalledSpans(stalls, originNs)
  const tried = served.filter(({ shed }) => shed !== true)
  const ofArea = (area: Area): readonly ClientOperation[] => tried.filter((each) => each.area === area)
  return {
    ...more,
    account,
    thresholds,
    acks: new Map<Area | 'all', typeof acks>([
      ['all', acks],
      ...used.map((area) => [area, acks.filter((each) => each.area === area)] as const),
    ]),
    services: new Map(
      used.map((area) => [
        area,
        new Service(
          // Its lateness excuses its time, not its failure.
          ofArea(area).filter((each) => each.outcome !== 'ok' || !isLate(each)),
          thresholds,
        ),
      ]),
    ),
    writes: writesOf(served),
    writesOf: new Map(used.map((area) => [area, writesOf(ofArea(area))])),
    sent: new Map<Area | 'all', ReturnType<typeof sentWrites>>([
      ['all', sentWrites(tried)],
      ...used.map((area) => [area, sentWrites(ofArea(area))] as const),
    ]),
    stalled,
    disturbed: inOrder([...stalled, ...lateSpans(account.operations)]),
    epochs: risesOf([
      { epoch: epochBefore, fromMs: Number.NEGATIVE_INFINITY },
      ...acks.map(({ epoch, doneMs }) => ({ epoch, fromMs: doneMs })),
      ...taken.map(({ epoch, atMs }) => ({ epoch, fromMs: atMs })),
    ]),
  }
}

function risesOf(seen: Scene['epochs']): Scene['epochs'] {
  let highest = Number.NEGATIVE_INFINITY
  return seen
    .toSorted((left, right) => left.fromMs - right.fromMs)
    .filter(({ epoch }) => {
      const rises = epoch > highest
      highest = Math.max(highest, epoch)
      return rises
    })
}

export interface AreaMeasured {
  readonly firstWrite: Timing
  readonly restored: Timing
  /** Up to where it was looked. */
  readonly horizonMs: number
}

export interface IncidentMeasured {
  readonly cause: Cause
  /** The t0 of the next fault or order, or the end of the load. */
  readonly untilMs: number
  readonly epoch: number
  readonly areas: ReadonlyMap<Area, AreaMeasured>
  readonly firstWrite: Timing
  /** The ack that it ends with; null where no epoch changed. */
  readonly firstAck: AckedWrite | null
  readonly restored: Timing
  readonly gap: Timing
  /** The span of the gap; null if no write was intended. */
  readonly gapSpan: Gap | null
  /** No ack ended it: the true one is longer. */
  readonly isGapOpen: boolean
}

/** The highest epoch that was taken, or acked under, by then. */
function epochAt({ epochs }: Scene, atMs: number): number {
  return epochs[firstAfter(epochs, atMs, ({ fromMs }) => fromMs) - 1]?.epoch ?? 0
}

/** Up to where service must stay well once it is back, the first that is met counts. */
function horizonsOf(scene: Scene, sight: Sight): readonly number[] {
  const { causes, endsMs, load } = scene
  // Service that was good before the last fault of a row says nothing of that fault.
  const ends = endsMs.filter((at) => at >= sight.lastMs + windowMs)
  const ackedMs = firstWriteOf(scene, 'all', sight, load.toMs)?.ack.doneMs ?? sight.t0Ms
  const isMoving = (at: number): boolean => at < ackedMs && isEpochNew(scene, sight, at)
  const later = [...ends, ...causes.map((each) => each.t0Ms)].filter(
    (at) => at > sight.t0Ms && at < load.toMs && !isMoving(at),
  )
  return [...new Set([...later, load.toMs])].toSorted((left, right) => left - right)
}

/** What the measuring's own standing still and lateness make of a time: nothing can be said of it, or it is in doubt by so much. */
interface Disturbance {
  readonly unknown: string | null
  readonly ms: number
  /** The machine or the WAN stalled, which can cause an outage of any length. */
  readonly hasStall?: boolean
}

/** Makes a disturbed time unknown. Late clients add no more than their lateness, so the lower bound survives them. */
function unlessDisturbed(timing: Timing, { unknown, hasStall }: Disturbance): Timing {
  return unknown === null ? timing : { ...unknownTiming(unknown), lowMs: hasStall === true ? 0 : timing.lowMs }
}

/**
 * Of a time that began at `fromMs` and ended at `toMs`, as far as can be told.
 * @param latestMs by when it had ended for sure: what was due by then and late tells of its end
 */
function disturbance(scene: Scene, { fromMs, toMs }: Span, what: string, latestMs = toMs): Disturbance {
  const { stalled, disturbed } = scene
  const ms = coveredMs(
    disturbed.filter((each) => each.fromMs <= latestMs),
    { fromMs, toMs: Number.POSITIVE_INFINITY },
  )
  const stoodMs = coveredMs(stalled, { fromMs, toMs })
  const mostMs = disturbedShare * (toMs - fromMs)
  if (stoodMs <= mostMs && (ms <= mostMs || ms <= lateForMs)) return { unknown: null, ms }
  const seconds = (value: number): string => `${(value / 1000).toFixed(2)} s`
  const advice = stoodMs === 0 ? `: ${lessLoad}` : ''
  const words = `the machine or a client stood still or was late, or the WAN did not answer, for ${seconds(ms)} of the ${seconds(toMs - fromMs)} ${what}${advice}`
  return { unknown: words, ms, hasStall: stoodMs > 0 }
}

interface Sight extends Pick<Cause, 't0Ms' | 'lastMs'> {
  /** Whether an epoch is above the one at t0, and came by this incident. */
  readonly isNew: (epoch: number) => boolean
}

/**
 * Where a write sent after t0 was acked under no new epoch before a later fault or order began, service was there by then, and what
 * moved it is that one's.
 */
function sightOf(scene: Scene, { t0Ms, lastMs }: Cause, epoch: number): Sight {
  const asBefore = firstWriteOf(scene, 'all', { t0Ms, lastMs, isNew: (each) => each <= epoch }, scene.load.toMs)
  const servedMs = asBefore?.ack.doneMs ?? Number.POSITIVE_INFINITY
  const later = scene.causes.filter((each) => each.t0Ms > Math.max(t0Ms, servedMs)).map((each) => each.t0Ms)
  const newest = later.length === 0 ? Number.POSITIVE_INFINITY : epochAt(scene, Math.min(...later))
  return { t0Ms, lastMs, isNew: (each) => each > epoch && each <= newest }
}

/** At the end of the load, what was under way then counts as well. */
const reaches = ({ load }: Scene, horizonMs: number): number =>
  horizonMs >= load.toMs ? Number.POSITIVE_INFINITY : horizonMs

function firstWriteOf(scene: Scene, area: Area | 'all', { t0Ms, isNew }: Sight, horizonMs: number): FirstWrite | null {
  return firstWrite(scene.acks.get(area) ?? [], scene.sent.get(area) ?? [], {
    t0Ms,
    untilMs: reaches(scene, horizonMs),
    isNew,
  })
}

/** Whether an area sent writes once writes were acked again anywhere: only then it must have been acked one itself. */
function hasTried(scene: Scene, area: Area, since: AckedWrite, horizonMs: number): boolean {
  const sent = scene.sent.get(area) ?? []
  const later = sent.slice(firstAfter(sent, since.doneMs, ({ sentMs }) => sentMs))
  return later.some(({ intendedMs }) => intendedMs <= horizonMs)
}

interface Back {
  readonly timing: Timing
  readonly horizonMs: number
}

/** What is looked at for one area and one horizon of an incident. */
interface Look {
  readonly scene: Scene
  readonly area: Area
  readonly sight: Sight
  readonly horizonMs: number
}

/** Null: writes go to a new epoch by then, and the area has no ack under it. */
function backBy({ scene, area, sight, horizonMs }: Look, stretch: Stretch): Back | null {
  const restored = restoredTiming(stretch, sight.t0Ms)
  const anywhere = firstWriteOf(scene, 'all', sight, horizonMs)
  if (anywhere === null) return { timing: restored, horizonMs }
  const own = firstWriteOf(scene, area, sight, horizonMs)
  if (own !== null) return { timing: laterOf(restored, own.timing), horizonMs }
  return hasTried(scene, area, anywhere.ack, horizonMs) ? null : { timing: restored, horizonMs }
}

/** Whether the area's writes were served in a span: one of them was acked by `doneByMs`, or none was sent. */
function areWritesServed({ sent }: Scene, area: Area, { fromMs, toMs }: Span, doneByMs = toMs): boolean {
  const all = sent.get(area) ?? []
  const at = (ms: number): number => firstAfter(all, ms, ({ sentMs }) => sentMs)
  const inside = all.slice(at(fromMs), at(toMs))
  return inside.length === 0 || inside.some((each) => isAcked(each) && each.doneMs <= doneByMs)
}

/** Back for good well before the horizon: what comes later is no part of this outage. Null: it was not. */
function settledBy(look: Look, stretch: Stretch): Back | null {
  const { scene, area, sight } = look
  const endMs = Math.min(look.horizonMs, stretch.brokenByMs ?? Number.POSITIVE_INFINITY)
  if (stretch.byMs + settledMs >= endMs) return null
  const own = firstWriteOf(scene, area, sight, stretch.byMs + settledMs)
  const thereMs = Math.max(stretch.byMs, own?.ack.doneMs ?? stretch.byMs)
  const horizonMs = thereMs + settledMs
  if (horizonMs >= endMs || !areWritesServed(scene, area, { fromMs: thereMs, toMs: horizonMs })) return null
  return backBy({ ...look, horizonMs }, stretch)
}

/** By the first horizon up to which service was back, and stayed. */
function restoredIn(scene: Scene, area: Area, service: Service, sight: Sight): Back {
  const { t0Ms } = sight
  let looked = false
  let isWriteless = false
  for (const horizonMs of horizonsOf(scene, sight)) {
    // What was under way when something else began tells nothing of this incident.
    const isCause = scene.causes.some((each) => each.t0Ms === horizonMs)
    const untilMs = isCause ? service.decidedUntil(t0Ms, horizonMs) : horizonMs
    const { stretches, isShort } = service.see(t0Ms, untilMs, isCause || horizonMs >= scene.load.toMs)
    looked ||= !isShort
    const look = { scene, area, sight, horizonMs }
    for (const stretch of stretches) {
      const settled = settledBy(look, stretch)
      if (settled !== null) return settled
      if (stretch.brokenByMs !== null) continue
      // Where writes are rare, windows of reads alone may be good though no write is served.
      const span = { fromMs: stretch.fromMs, toMs: untilMs }
      isWriteless = !areWritesServed(scene, area, span, reaches(scene, horizonMs))
      const back = isWriteless ? null : backBy(look, stretch)
      if (back !== null) return back
    }
  }
  return { timing: notBack(scene, service, t0Ms, { looked, isWriteless }), horizonMs: scene.load.toMs }
}

/** Out until its last bad operation, if that was among the last that a window could still hold, or no write was served after it. */
function notBack(
  { load }: Scene,
  service: Service,
  t0Ms: number,
  { looked, isWriteless }: { readonly looked: boolean; readonly isWriteless: boolean },
): Timing {
  const lastBadMs = service.lastBadMs(t0Ms, load.toMs)
  if (!looked || lastBadMs === null || (load.toMs - lastBadMs > windowMs && !isWriteless))
    return unknownTiming('too few operations until the load ended (a window of 3 s and 5 operations must fit)')
  return stillOut(lastBadMs - t0Ms)
}

/** Why a figure is unknown whose operations were intended in the span; null: nothing is missing there. */
function missingIn(scene: Scene, span: Span, area?: Area): string | null {
  const holes = holesIn(scene.account, span, area)
  return holes.length === 0 ? null : missingWords(scene.account, holes)
}

/**
 * A write that is missing from before a gap may have been acked in it; of a gap in which the measuring was disturbed, a part may be its
 * own.
 */
function sureGap(scene: Scene, { fromMs, toMs }: Gap, timing: Timing, area?: Area): Timing {
  const missing = missingIn(scene, { fromMs: fromMs - scene.timeoutMs, toMs }, area)
  if (missing !== null) return unknownTiming(missing)
  const disturbed = disturbance(scene, { fromMs, toMs }, 'of a gap')
  return unlessDisturbed(orLess(timing, disturbed.ms), disturbed)
}

export function gapTiming(scene: Scene, gap: Gap | null, span: Span): Timing {
  return gap === null ? nothingWritten(missingIn(scene, span)) : sureGap(scene, gap, gap.timing)
}

/**
 * The first ack under a new epoch; where no epoch changes the longest time without acks; else there was none.
 * @param isMoved writes went to a new epoch all the same: taken, or acked under in another area
 * @param byMs what the measuring itself may have added to the time until an ack
 */
function firstWriteTiming(
  scene: Scene,
  { fromMs: t0Ms, toMs: reachMs }: Span,
  seen: {
    readonly found: FirstWrite | null
    readonly gap: Gap | null
    readonly isMoved: boolean
    readonly byMs: number
  },
  area?: Area,
): Timing {
  const { found, gap, isMoved, byMs } = seen
  if (found !== null) {
    const missing = missingIn(scene, { fromMs: t0Ms, toMs: found.ack.doneMs }, area)
    return missing === null ? orLess(found.timing, byMs) : unknownTiming(missing)
  }
  if (gap === null) return nothingWritten(missingIn(scene, { fromMs: t0Ms, toMs: reachMs }, area))
  return sureGap(scene, gap, isMoved || gap.open ? stillOut(gap.timing.ms ?? 0) : gap.timing, area)
}

/** Whether an epoch above the one at t0 was taken, or acked under, by then. */
function isEpochNew({ epochs }: Scene, { t0Ms, isNew }: Sight, untilMs: number): boolean {
  return epochs.some((each) => isNew(each.epoch) && each.fromMs > t0Ms && each.fromMs <= untilMs)
}

/** By when an area was back is not known either where operations are missing before it. */
function withoutDoubt(scene: Scene, back: Back, area: Area, t0Ms: number): Back {
  const missing = missingIn(scene, { fromMs: t0Ms, toMs: back.horizonMs }, area)
  return missing === null ? back : { timing: unknownTiming(missing), horizonMs: scene.load.toMs }
}

export function measureIncident(scene: Scene, cause: Cause): IncidentMeasured {
  const { t0Ms } = cause
  const { load } = scene
  const epoch = epochAt(scene, t0Ms)
  const sight = sightOf(scene, cause, epoch)
  const untilMs = scene.causes.find((each) => each.t0Ms > t0Ms)?.t0Ms ?? load.toMs
  const back = new Map(
    [...scene.services].map(([area, service]) => [
      area,
      withoutDoubt(scene, restoredIn(scene, area, service, sight), area, t0Ms),
    ]),
  )
  const reachMs = Math.max(t0Ms, ...[...back.values()].map(({ horizonMs }) => horizonMs))
  const span = { fromMs: t0Ms, toMs: reachMs }
  const gap = longestGap(scene.writes, t0Ms, reachMs, reachMs >= load.toMs)
  const found = firstWriteOf(scene, 'all', sight, reachMs)
  const worst = worstOf([...back.values()].map(({ timing }) => timing)) ?? unknownTiming('there was no load')
  const endMs = t0Ms + (worst.ms ?? load.toMs - t0Ms)
  const latestMs = worst.ms === null ? load.toMs : t0Ms + worst.highMs
  const until = worst.ms === null ? 'until the load ended' : 'until service was back'
  const disturbed =
    worst.unknown === null
      ? disturbance(scene, { fromMs: t0Ms, toMs: endMs }, until, latestMs)
      : { unknown: null, ms: 0 }
  const byMs = disturbed.ms
  const sure = (timing: Timing): Timing => unlessDisturbed(timing, disturbed)
  const restored = (timing: Timing): Timing => sure(moreOrLess(timing, byMs))
  const perArea = [...back].map(([area, { timing, horizonMs }]): readonly [Area, AreaMeasured] => {
    const own = {
      found: firstWriteOf(scene, area, sight, reachMs),
      gap: longestGap(scene.writesOf.get(area) ?? writesOf([]), t0Ms, reachMs, reachMs >= load.toMs),
      isMoved: found !== null,
      byMs,
    }
    const first = firstWriteTiming(scene, span, own, area)
    return [area, { firstWrite: sure(first), restored: restored(timing), horizonMs }]
  })
  const isMoved = isEpochNew(scene, sight, reachMs)
  return {
    cause,
    untilMs,
    epoch,
    areas: new Map(perArea),
    firstWrite: sure(firstWriteTiming(scene, span, { found, gap, isMoved, byMs })),
    firstAck: found?.ack ?? null,
    restored: restored(worst),
    gap: sure(gapTiming(scene, gap, span)),
    gapSpan: gap,
    isGapOpen: gap?.open === true,
  }
}
