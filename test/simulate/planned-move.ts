// Checks the `planned-move` invariant: one switchover in a quiet world, with at most one obstacle that harms no client.
import type { MoveReply } from '#services/shared/reference/controller.ts'
import { generateFault } from './faults/generate-fault.ts'
import { type Heal, inject, sendOperatorCommand } from './faults/inject.ts'
import type { FaultKind } from './faults/kinds.ts'
import { Violation } from './violation.ts'
import type { World } from './world.ts'

/** An open transaction is on the primary. The others affect the target. */
export const obstacles = [
  'open-transaction',
  'container-kill app',
  'container-kill gate',
  'container-pause gate',
  'link-degrade replication',
] as const satisfies readonly FaultKind[]

/** Longer than a client's timeout, and than a move. */
const observeMs = 6000

/**
 * @param to index of the target region
 * @param isLate whether the obstacle appears only after the checks have passed
 * @throws Violation if a request fails, or a move that does not complete changes the epoch
 */
export function runPlannedMove(
  world: World,
  to: number,
  obstacle: FaultKind | null,
  isLate: boolean,
): MoveReply['outcome'] | undefined {
  const { lane, random, regions, timeline } = world
  const failures = (): number => lane.areas.reduce((sum, { failed, unknown }) => sum + failed + unknown, 0)
  timeline.run(world.now + observeMs)
  // A late failover can follow the last fault. An obstacle in a primary's region would be an outage in itself.
  if (world.lanes.some(({ record }) => record?.primary === regions[to])) return undefined
  const [failedBefore, { record }] = [failures(), lane]
  const target = lane.agents.find(({ region }) => region === regions[to])
  const hangsBefore = target?.hungReceivers
  let heal: Heal | undefined
  let isOver = false
  const obstruct = (): void => {
    if (obstacle === null || isOver) return
    world.trace(to, `OBSTACLE ${obstacle}`)
    heal = inject(world, { ...generateFault(random, [obstacle], regions.length, 0), site: to, forMs: observeMs })
  }
  if (isLate) lane.when('claiming', obstruct)
  else obstruct()
  sendOperatorCommand(world, to, { kind: 'switchover', to })
  timeline.run(world.now + observeMs)
  isOver = true
  heal?.()
  const outcome = lane.answers.at(-1)?.outcome
  world.coverage.count('planned move', String(outcome))
  const failed = failures() - failedBefore
  const mayMove = outcome === 'completed' && obstacle !== 'open-transaction'
  // A hung walreceiver is another fault, and the target meets it only when the move can no longer be aborted.
  if (mayMove && target?.hungReceivers !== hangsBefore) return outcome
  if (failed === 0 && (mayMove || lane.record?.epoch === record?.epoch)) return outcome
  const result = `${outcome}, ${failed} failed requests, epoch ${record?.epoch} to ${lane.record?.epoch}`
  throw new Violation('planned-move', world.now, `switchover with ${obstacle ?? 'no obstacle'}: ${result}`)
}
