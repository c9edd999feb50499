// The data-loss gate. With commit: quorum the fence itself guarantees that nothing acked is lost; this is for commit: async.
import { isCold } from '#protocol/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import { comparePositions } from '../../agent/core/history.ts'
import { lastPrimary } from './attempt.ts'
import type { State } from './state.ts'
import type { Fence, WeightedPromise } from './evidence.ts'

export type GateVerdict =
  | { readonly open: true; readonly reason: string }
  | { readonly open: false; readonly reason: string }

/**
 * The loss window, ms: `suspectedMs`, or when the end of the old primary's WAL was first received if that was later, minus the last time
 * at which all that it had written (by its heartbeats) was covered by the candidate's position. Infinity if that never was, or if this
 * controller has never learned of a position of the old primary, in the last epoch that was active or later: those of another region,
 * or of an earlier epoch, say nothing of it.
 */
export function lossWindowMs(state: State, chosen: WeightedPromise, suspectedMs: number): number {
  const record = state.record?.record ?? null
  const old = lastPrimary(record)
  if (old === null) return 0
  const lastEpoch = record?.history.at(-1)?.epoch ?? 0
  const known = state.primaryWal.filter(({ region, epoch }) => region === old && epoch >= lastEpoch)
  const covered = known.findLast((each) => comparePositions(each, chosen.position) <= 0)
  const end = known.at(-1)
  if (covered === undefined || end === undefined) return Number.POSITIVE_INFINITY
  if (covered === end) return 0
  const ended = known.find((each) => comparePositions(each, end) === 0) ?? end
  return Math.max(suspectedMs, ended.receivedMs) - covered.earliestMs
}

/** Whether the promise of the old primary is of the data that it wrote. In cold standby it may be of a backup, which has less. */
function hasOwnWal({ settings, move, record }: State, old: Region): boolean {
  if (!isCold(settings.pattern)) return true
  return move?.phase === 'fencing' && (move.begun[old] ?? 0) >= (record?.record?.history.at(-1)?.epoch ?? 0)
}

/**
 * @param fence with the promises that the choice was made from: with the old primary's own among them, nothing that it acked can be
 * missing. Over an epoch that was only claimed, whoever has not promised may have been its primary.
 */
export function gate(
  state: State,
  { claim, promises, way }: Fence,
  chosen: WeightedPromise,
  suspectedMs: number,
  acceptDataLoss: boolean,
): GateVerdict {
  if (way === 'loss-accepted')
    return { open: true, reason: 'disks are lost; that what only they held is gone was accepted by name' }
  if (state.settings.commit === 'quorum') return { open: true, reason: 'those that promised hold every acked write' }
  const old = lastPrimary(state.record?.record ?? null)
  const isMissing = (region: Region): boolean => !promises.some((each) => each.region === region)
  const isUnknown =
    claim.replaced === 'claimed' && state.settings.regions.some((each) => each !== old && isMissing(each))
  const own = promises.find((each) => each.region === old && hasOwnWal(state, old))
  if (!isUnknown && own !== undefined && comparePositions(own.position, chosen.position) <= 0)
    return { open: true, reason: `all that ${old} has written is there` }
  const windowMs = isUnknown ? Number.POSITIVE_INFINITY : lossWindowMs(state, chosen, suspectedMs)
  const window = Number.isFinite(windowMs) ? `${Math.round(windowMs)} ms` : 'of unknown length'
  if (windowMs <= state.settings.maxLossMs)
    return { open: true, reason: `the loss window is ${window}, at most ${state.settings.maxLossMs} ms are allowed` }
  if (state.settings.acceptDataLoss || acceptDataLoss)
    return { open: true, reason: `the loss window is ${window}; losing data was accepted by name` }
  return {
    open: false,
    reason: `the loss window is ${window}, at most ${state.settings.maxLossMs} ms are allowed; only accept-data-loss opens this gate`,
  }
}
