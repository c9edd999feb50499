// Cold standby: no node with data is in sight, so a region is started, and its node is made from the backups there. After that the node
// promises as any other does, and the gate judges what its position would lose (docs/decisions/015).
import type { RestoreReply } from '#protocol/backups.ts'
import { isCold } from '#protocol/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import { higherEpoch } from './attempt.ts'
import { diskToOrder, isFit } from './disks.ts'
import { failOver } from './fencing.ts'
import { agentSilenceMs, controllerSilenceMs } from './health.ts'
import type { Failure } from './inputs.ts'
import { timings } from './settings.ts'
import { announce, type Move, type Restoring, type State, type Turn } from './state.ts'
import { policyWords, successors } from './successors.ts'

type Fencing = Extract<Move, { phase: 'fencing' }>

const isInSight = (state: State, region: Region, now: number): boolean =>
  state.agents[region] !== undefined && agentSilenceMs(state, region, now) <= timings.reachableMs

function keep(turn: Turn, move: Fencing, restoring: Partial<Restoring>): void {
  turn.state = { ...turn.state, move: { ...move, restoring: { ...move.restoring, ...restoring } } }
}

/** The one that was begun with, for as long as it is of use; else the region that was asked for, one that runs, or the best choice. */
function regionToRestore({ state, now }: Turn, { goal, restoring }: Fencing): Region | null {
  const old = goal.kind === 'failover' ? goal.old : null
  const all = successors(state, goal)
  const asked = all.find((each) => goal.kind === 'failover' && each === goal.to) ?? null
  const running = all.filter((each) => isInSight(state, each, now))
  // The old primary's region is not started again: whatever has stopped it may still hold it.
  const stopped = all.filter((each) => each !== old)
  const isOfUse = (each: Region | null): each is Region =>
    each !== null &&
    !restoring.failed.includes(each) &&
    controllerSilenceMs(state, each, now) <= timings.controllerSilentMs
  return [restoring.region, asked, ...running, ...stopped].find(isOfUse) ?? null
}

/** On each tick. */
export function restoreRegion(turn: Turn): void {
  const { state, now } = turn
  const { move, settings } = state
  if (move?.phase !== 'fencing' || move.goal.kind === 'first-start' || !isCold(settings.pattern)) return
  const hasData = (region: Region): boolean => isInSight(state, region, now) && isFit(state, region)
  if (now < move.restoring.nextMs || move.promises.length > 0 || settings.regions.some(hasData)) return
  const { claim, goal, restoring } = move
  if (goal.kind === 'switchover') return failOver(turn, move, goal, 'no node with data is in sight')
  const region = regionToRestore(turn, move)
  if (region === null) return keep(turn, move, { region, failed: [], nextMs: now + timings.restoreAgainMs })
  if (region !== restoring.region) {
    const whyNot = (each: Region): string => (restoring.failed.includes(each) ? 'has failed' : 'is not in sight')
    const reason = `No node with data is in sight: ${region} is restored from its backups${policyWords(state, goal, region, whyNot)}`
    announce(turn, 'restore', reason, claim.epoch, { region })
  }
  keep(turn, move, {
    region,
    nextMs: now + timings.restorePaceMs,
    stage: region === restoring.region ? restoring.stage : null,
  })
  turn.effects.push({ kind: 'provision', claim, region })
  const disk = isInSight(state, region, now) ? diskToOrder(state, region, claim.epoch) : null
  if (disk !== null) turn.effects.push({ kind: 'restore', claim, region, disk })
  // Its disk is newer than the last read.
  else if (isInSight(state, region, now)) turn.effects.push({ kind: 'read-record' })
}

/** A region that has no backup to restore leaves it to the next one. */
export function onRestoreReply(turn: Turn, epoch: number, region: Region, outcome: RestoreReply | Failure): void {
  const { move } = turn.state
  if (move?.phase !== 'fencing' || move.claim.epoch !== epoch || move.restoring.region !== region) return
  if ('isDone' in outcome || outcome.promised === null) return
  if (outcome.promised > epoch) return higherEpoch(turn, region, outcome.promised)
  announce(turn, 'restore-failed', `${region} can't be restored: ${outcome.reason}`, epoch, { region })
  keep(turn, move, { region: null, failed: [...move.restoring.failed, region] })
}
