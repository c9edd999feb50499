// In patterns with reduced standbys, the leader scales the new primary's region to full size. Promotion does not wait for
// this, and controllers never scale down (contributing/protocol.md#patterns-and-the-provisioner). Cold standby provisions earlier: see restoring.ts.
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { ProvisionOutcome } from './inputs.ts'
import { timings } from './settings.ts'
import { announce, type ProvisionStage, type Transition } from './state.ts'

/** Repeats the request until it completes, because the provisioner may be temporarily down. */
export function provision(transition: Transition): void {
  const { leadership, settings } = transition.state
  if (leadership === null || patterns[settings.pattern].standby === null) return
  const { askedMs, stage } = leadership.provisioning
  if (stage === 'done' || transition.now - askedMs < timings.provisionPaceMs) return
  transition.effects.push({
    kind: 'provision',
    claim: leadership.promotion.fence.claim,
    region: leadership.promotion.region,
  })
  transition.state = {
    ...transition.state,
    leadership: { ...leadership, provisioning: { askedMs: transition.now, stage } },
  }
}

/** Emits one event per change of stage. */
export function onProvisionReply(
  transition: Transition,
  epoch: number,
  region: Region,
  outcome: ProvisionOutcome,
): void {
  const { leadership, move } = transition.state
  const { stage } = outcome
  const isNew = (before: ProvisionStage): boolean => before !== stage && before !== 'done'
  if (leadership?.promotion.fence.claim.epoch === epoch && leadership.promotion.region === region) {
    if (!isNew(leadership.provisioning.stage)) return
    transition.state = {
      ...transition.state,
      leadership: { ...leadership, provisioning: { ...leadership.provisioning, stage } },
    }
  } else if (move?.phase === 'fencing' && move.claim.epoch === epoch && move.restoring.region === region) {
    if (!isNew(move.restoring.stage)) return
    transition.state = { ...transition.state, move: { ...move, restoring: { ...move.restoring, stage } } }
  } else return
  if (stage === 'refused')
    announce(transition, 'provision-refused', `${region} can't be scaled up: ${outcome.reason}`, epoch, { region })
  else if (stage === 'taken')
    announce(transition, 'provision', `The provisioner is scaling up ${region}`, epoch, { region })
  else announce(transition, 'provisioned', `${region} is at full size`, epoch, { region })
}
