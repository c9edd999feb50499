// Splits the recovery time into contiguous phases: detect, decide, fence, promote, steer and recover.
import { noPhases, type Phases } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { sinceMs, type AckedWrite } from './history.ts'

/** Events that end the first four phases, each with the phrase used to report it as missing. */
const marks = {
  suspect: 'suspected the primary',
  'epoch-taken': 'took the epoch',
  fenced: 'fenced the old primary',
  promoted: 'promoted the new primary',
} as const
type Mark = keyof typeof marks

/** Returns the phase boundaries from the events of the controller that took `epoch`. */
function winnersMarks(
  events: readonly TimelineEvent[],
  originNs: bigint,
  t0Ms: number,
  epoch: number,
): Readonly<Record<Mark, number | null>> {
  const ofControllers = events
    .filter(({ source }) => source === 'controller')
    .map((event) => ({ ...event, atMs: sinceMs(originNs, event.atNs) }))
  const ofEpoch = (kind: Mark) => ofControllers.find((event) => event.kind === kind && event.epoch === epoch)
  const taken = ofEpoch('epoch-taken')
  const suspect = ofControllers.find(
    ({ kind, site, atMs }) => kind === 'suspect' && site === taken?.site && atMs >= t0Ms && atMs <= taken.atMs,
  )
  return {
    suspect: suspect?.atMs ?? null,
    'epoch-taken': taken?.atMs ?? null,
    fenced: ofEpoch('fenced')?.atMs ?? null,
    promoted: ofEpoch('promoted')?.atMs ?? null,
  }
}

export interface PhaseBreakdown {
  readonly phases: Phases
  /** The reason why phases are unavailable despite an epoch change; otherwise null. */
  readonly unknown: string | null
}

/**
 * Returns all phases, or none if a boundary event is missing. Out-of-order boundaries are clamped so that the sum stays
 * exact (a client may receive its ack before the controller logs its event).
 * @param events in chronological order
 * @param firstAck the first ack in the new epoch; null if the epoch did not change, in which case there are no phases
 * @param restoredMs recovery time from t0; if null, the phases end at the first ack
 * @param isOrdered an operator started the move, so there is no detection phase
 */
export function phasesOf(
  events: readonly TimelineEvent[],
  originNs: bigint,
  t0Ms: number,
  firstAck: AckedWrite | null,
  restoredMs: number | null,
  isOrdered: boolean,
): PhaseBreakdown {
  if (firstAck === null) return { phases: noPhases, unknown: null }
  const { epoch } = firstAck
  const boundaries = winnersMarks(events, originNs, t0Ms, epoch)
  const names = (Object.keys(marks) as Mark[]).filter((name) => name !== 'suspect' || !isOrdered)
  const missing = names.filter((name) => boundaries[name] === null).map((name) => marks[name])
  if (missing.length > 0)
    return { phases: noPhases, unknown: `no event of epoch ${epoch} records when a controller ${missing.join(', ')}` }
  const endMs = restoredMs === null ? firstAck.doneMs : t0Ms + restoredMs
  let previousMs = t0Ms
  const phase = (mark: number | null, latestMs = Math.min(firstAck.doneMs, endMs)): number | null => {
    if (mark === null) return null
    const clamped = Math.min(Math.max(mark, previousMs), latestMs)
    const length = clamped - previousMs
    previousMs = clamped
    return length
  }
  return {
    phases: {
      detectMs: isOrdered ? null : phase(boundaries.suspect),
      decideMs: phase(boundaries['epoch-taken']),
      fenceMs: phase(boundaries.fenced),
      promoteMs: phase(boundaries.promoted),
      steerMs: phase(firstAck.doneMs),
      recoverMs: phase(restoredMs === null ? null : endMs, endMs),
    },
    unknown: null,
  }
}
