// In a pattern with small or stopped standbys, the holder of an epoch has its primary's region brought to full size. No promotion waits
// for that, and nothing is ever scaled down from here (docs/decisions/014). Cold standby asks before: restoring.ts.
import { patterns } from '#protocol/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import type { ProvisionOutcome } from './inputs.ts'
import { timings } from './settings.ts'
import { announce, type ProvisionStage, type Turn } from './state.ts'

/** Asks, and asks again until the order is done: the provisioner may be down, and may come back. */
export function provision(turn: Turn): void {
  const { hold, settings } = turn.state
  if (hold === null || patterns[settings.pattern].standby === null) return
  const { askedMs, stage } = hold.provisioning
  if (stage === 'done' || turn.now - askedMs < timings.provisionPaceMs) return
  turn.effects.push({ kind: 'provision', claim: hold.promotion.fence.claim, region: hold.promotion.region })
  turn.state = { ...turn.state, hold: { ...hold, provisioning: { askedMs: turn.now, stage } } }
}

/** Each change is told once. */
export function onProvisionReply(turn: Turn, epoch: number, region: Region, outcome: ProvisionOutcome): void {
  const { hold, move } = turn.state
  const { stage } = outcome
  const isNew = (before: ProvisionStage): boolean => before !== stage && before !== 'done'
  if (hold?.promotion.fence.claim.epoch === epoch && hold.promotion.region === region) {
    if (!isNew(hold.provisioning.stage)) return
    turn.state = { ...turn.state, hold: { ...hold, provisioning: { ...hold.provisioning, stage } } }
  } else if (move?.phase === 'fencing' && move.claim.epoch === epoch && move.restoring.region === region) {
    if (!isNew(move.restoring.stage)) return
    turn.state = { ...turn.state, move: { ...move, restoring: { ...move.restoring, stage } } }
  } else return
  if (stage === 'refused')
    announce(turn, 'provision-refused', `${region} can't be scaled up: ${outcome.reason}`, epoch, { region })
  else if (stage === 'taken') announce(turn, 'provision', `The provisioner scales ${region} up`, epoch, { region })
  else announce(turn, 'provisioned', `${region} is at full size`, epoch, { region })
}
