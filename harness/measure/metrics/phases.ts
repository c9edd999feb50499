// Splits the recovery time into contiguous phases: elect (or the stack's own phases), steer and recover.
import { noPhases, type PhaseEnds, type Phases } from '#protocol/journal.ts'
import type { History } from '../history/history.ts'
import type { AckedWrite } from '../history/operations.ts'
import type { Cause } from '../incidents/causes.ts'
import { promotionTimes } from './roles.ts'

/** Roles are polled, so a promotion may be observed this long after the first ack. */
const maxPollLagMs = 1000

/** The phases of a stack that reports none of its own. */
export function electionPhase({ record }: History, cause: Cause, firstAck: AckedWrite): PhaseEnds {
  const electedMs = promotionTimes(record).findLast(
    (atMs) => atMs > cause.t0Ms && atMs <= firstAck.doneMs + maxPollLagMs,
  )
  return { ends: electedMs === undefined ? [] : [['electMs', electedMs]], unknown: null }
}

/**
 * Clamps out-of-order boundaries so that the sum stays exact: a client may receive its ack before an event is logged.
 * @param restoredMs recovery time from t0; if null, the phases end at the first ack
 */
export function phasesOf({ ends }: PhaseEnds, t0Ms: number, ackMs: number, restoredMs: number | null): Phases {
  if (ends.length === 0) return noPhases
  const endMs = restoredMs === null ? ackMs : t0Ms + restoredMs
  const phases = { ...noPhases }
  let previousMs = t0Ms
  for (const [phase, atMs] of [...ends, ['steerMs', ackMs] as const]) {
    const clamped = Math.min(Math.max(atMs, previousMs), ackMs, endMs)
    phases[phase] = clamped - previousMs
    previousMs = clamped
  }
  return { ...phases, recoverMs: restoredMs === null ? null : endMs - previousMs }
}
