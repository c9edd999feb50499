// In a pattern with small or stopped standbys, the holder of an epoch has its primary's region brought to full size. No promotion waits
// for that, and nothing is ever scaled down from here (docs/decisions/014).
import { patterns } from '#protocol/patterns/patterns.ts'
import type { ProvisionOutcome } from './inputs.ts'
import { timings } from './settings.ts'
import { announce, type Turn } from './state.ts'

/** Asks, and asks again until the order is done: the provisioner may be down, and may come back. */
export function provision(turn: Turn): void {
  const { hold, settings } = turn.state
  if (hold === null || patterns[settings.pattern].standby === null) return
  const { askedMs, stage } = hold.provisioning
  if (stage === 'done' || turn.now - askedMs < timings.provisionPaceMs) return
  turn.effects.push({ kind: 'provision', promotion: hold.promotion })
  turn.state = { ...turn.state, hold: { ...hold, provisioning: { askedMs: turn.now, stage } } }
}

/** Each change is told once. */
export function onProvisionReply(turn: Turn, epoch: number, outcome: ProvisionOutcome): void {
  const { hold } = turn.state
  if (hold === null || hold.promotion.fence.claim.epoch !== epoch) return
  const { stage } = outcome
  if (hold.provisioning.stage === stage || hold.provisioning.stage === 'done') return
  turn.state = { ...turn.state, hold: { ...hold, provisioning: { ...hold.provisioning, stage } } }
  const { region } = hold.promotion
  if (stage === 'refused')
    announce(turn, 'provision-refused', `${region} can't be scaled up: ${outcome.reason}`, epoch, { region })
  else if (stage === 'taken') announce(turn, 'provision', `The provisioner scales ${region} up`, epoch, { region })
  else announce(turn, 'provisioned', `${region} is at full size`, epoch, { region })
}
