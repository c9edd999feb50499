// Schedules a controller's periodic work. In steady state there is a single timer, which fires every heartbeat interval.
import { lastClaimedEpoch } from '#services/shared/reference/epoch.ts'
import { isPair } from '#services/shared/reference/topology.ts'
import { mayAct } from './candidate.ts'
import { detectFailure } from './health.ts'
import { steadyIntervals, taskIntervals, timings } from './settings.ts'
import type { Leadership, State } from './state.ts'

export type Task = 'heartbeat' | 'probe' | 'lease' | 'leader' | 'read'

/** Requires a recent lease renewal, so that etcd problems are detected between the infrequent reads. */
function isSteady({ record, maxObservedEpoch, suspicion, move, etcdReachable, lease }: State, now: number): boolean {
  const isSettled = record?.record?.state === 'active' && lastClaimedEpoch(record.record) >= maxObservedEpoch
  const hasLease = lease !== null && now - lease.sentMs <= steadyIntervals.leaseMs + timings.reachableMs
  return isSettled && suspicion === null && move === null && etcdReachable && hasLease
}

/** The periodic work of this heartbeat interval. @param isDue whether a period, in ms, ends in this interval */
export function dueTasks(state: State, now: number, isDue: (periodMs: number) => boolean): readonly Task[] {
  const { settings, record, leadership, lease } = state
  // With commit: async, heartbeats relay the primary's WAL position. The record of a pair changes within an epoch.
  const pace = isSteady(state, now) ? steadyIntervals : taskIntervals
  const health = record?.record?.primary === settings.region || settings.commit === 'async' ? taskIntervals : pace
  const etcd = leadership !== null || isPair(settings.regions, settings.commit) ? taskIntervals : pace
  // The first permit of a new epoch needs a recent renewal, so a candidate does not wait for the end of the period.
  const isLeaseOld = lease !== null && now - lease.sentMs > etcd.leaseMs + taskIntervals.readAgainMs
  const isRecordOld = now - (record?.askedMs ?? 0) > etcd.readMs - taskIntervals.heartbeatMs
  const tasks: Task[] = []
  if (isDue(health.heartbeatMs)) tasks.push('heartbeat')
  if (isDue(health.probeMs)) tasks.push('probe')
  if (isDue(etcd.leaseMs) || (isLeaseOld && state.etcdReachable)) tasks.push('lease')
  if (isDue(pace.leaderMs)) tasks.push('leader')
  if (isDue(taskIntervals.readAgainMs) && (isRecordOld || !state.etcdReachable)) tasks.push('read')
  return tasks
}

function isChanging({ active, steered, pairing }: Leadership, now: number): boolean {
  if (!active || !steered) return true
  return pairing !== null && (!pairing.isTogether || now - pairing.markMs > timings.behindMs)
}

/**
 * The time of an extra tick, on the clock of `now`; Infinity if the next regular tick is early enough. Call it after every step.
 * @param tickMs the period of ticks during a move, and with commit: async, whose loss window depends on noticing short stalls
 */
export function nextTickMs(state: State, now: number, tickMs: number = taskIntervals.tickMs): number {
  const { move, leadership, settings, suspicion, tickedMs } = state
  const isBusy = move !== null || settings.commit === 'async' || (leadership !== null && isChanging(leadership, now))
  const busyMs = isBusy ? Math.max(now, tickedMs + tickMs) : Infinity
  const decides = (atMs: number): boolean =>
    suspicion === null ? detectFailure(state, atMs) !== null : mayAct(state, atMs)
  let earlyMs = now
  let lateMs = tickedMs + taskIntervals.heartbeatMs
  if (lateMs <= now || !decides(lateMs) || decides(now)) return busyMs
  // Bisecting the rules themselves finds the deadline without a second copy of their limits.
  while (lateMs - earlyMs > 1) {
    const middleMs = (earlyMs + lateMs) / 2
    if (decides(middleMs)) lateMs = middleMs
    else earlyMs = middleMs
  }
  return Math.min(busyMs, lateMs)
}
