// Distinguishes a slow region from a lost one, after Lifeguard (Dadgar, Phillips and Currey, 2018, arXiv:1707.00788): evidence of slow
// processing lengthens the failure detector's limits for a while. Without such evidence the limits are unchanged.
import type { Region } from '#schema/topology/sites.ts'
import type { ReceivedControllerHeartbeat } from './inputs.ts'
import { timings } from './settings.ts'
import type { ControllerView, State, Transition } from './state.ts'

/** Garbage collection causes this much lateness on an idle machine. */
const normalLateMs = 20
/** A timer sees only the end of a stall, and the next stall may be longer. */
const graceFactor = 3
/** A peak of this height keeps the grace period at its maximum for half of the fade time. */
const highestPeakMs = 2 * timings.maxGraceMs
/** The transit time follows a link that has become slower by this many ms per ms. */
const transitDrift = 0.05

function fadedMs({ grace }: State, region: Region, now: number): number {
  const peak = grace[region]
  return peak === undefined ? 0 : peak.peakMs * Math.max(0, 1 - (now - peak.atMs) / timings.graceFadeMs)
}

function raise(transition: Transition, region: Region, peakMs: number): void {
  const { state, now } = transition
  if (peakMs > fadedMs(state, region, now))
    transition.state = { ...state, grace: { ...state.grace, [region]: { peakMs, atMs: now } } }
}

/** The time to add to every limit for suspecting `region`: 0 to `timings.maxGraceMs`. */
export function graceMs(state: State, region: Region, now: number): number {
  return Math.min(fadedMs(state, region, now), timings.maxGraceMs)
}

/** Records the event loop lateness that a process of `region` reported in a heartbeat. */
export function noteLateness(transition: Transition, region: Region, lateMs: number): void {
  raise(transition, region, Math.min(graceFactor * (lateMs - normalLateMs), highestPeakMs))
}

/** Records that a suspected region turned out to be healthy. */
export function noteRefutation(transition: Transition, region: Region): void {
  raise(transition, region, highestPeakMs)
}

/**
 * When the network stalls, all controllers suspect the primary, and their votes queue up beside its heartbeats. A delayed vote therefore
 * waits for the rest of the backlog. The delay is the change in relative transit time (RFC 3550, section 6.4.1).
 * @param before the previous view of the same incarnation
 */
export function timeVote(
  before: ControllerView | undefined,
  { sentMs, suspects }: ReceivedControllerHeartbeat,
  now: number,
): Pick<ControllerView, 'transitMs' | 'votesFromMs'> {
  const tookMs = now - sentMs
  if (before === undefined) return { transitMs: tookMs, votesFromMs: now }
  const transitMs = Math.min(tookMs, before.transitMs + transitDrift * (sentMs - before.heartbeat.sentMs))
  const isNew = suspects[0]?.region !== before.heartbeat.suspects[0]?.region
  return {
    transitMs,
    votesFromMs: isNew ? now + Math.min(tookMs - transitMs, timings.maxBacklogMs) : before.votesFromMs,
  }
}
