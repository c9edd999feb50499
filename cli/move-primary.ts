import { Option } from 'commander'
import type { OperatorCommand } from '#harness/drill/stack-support.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { selectDataSetsToMove, movePrimaries } from '#stacks/reference/control/moves.ts'
import { selectDataSetViews } from './data-set-option.ts'
import { ensureWatchdog } from './watchdog.ts'
import { hostConfig, print, printNotice } from './shared.ts'
import { resolveRegion } from './target.ts'

export interface MovePrimaryOptions {
  readonly world: string
  readonly to?: string
  readonly dataSet?: string
  readonly acceptDataLoss?: true
  readonly force?: true
}

export const plannedMoveHelp = `
The move is refused unless the target's app works, its database has caught up and no write transaction stays open.
If writes cannot be drained, the move is aborted and the old primary resumes.
With commit: async, --force can lose writes up to max-loss.
Exit codes: 0 completed, 3 refused, aborted or failed.`

export function forceOption(): Option {
  return new Option('--force', 'skip the checks, and continue as a failover if the drain fails; requests may fail')
}

/** Runs a failover, switchover or failback. @throws EnvironmentError if the world is locked or the controllers refuse */
export async function movePrimary(kind: OperatorCommand['kind'], options: MovePrimaryOptions): Promise<void> {
  const engine = await requireEngine(hostConfig())
  const to = options.to === undefined ? null : await resolveRegion(engine, options.world, options.to)
  await using lock = await lockWorld({ docker: engine.docker, world: options.world, doing: kind, say: printNotice })
  await ensureWatchdog(engine, options.world)
  await using world = await openWorldOn(engine.docker, options.world)
  if (!lock.isHeld) await lock.claim()
  const move: OperatorCommand = { kind, to, force: options.force, acceptDataLoss: options.acceptDataLoss === true }
  await movePrimaries(await selectDataSetsToMove(selectDataSetViews(world, options.dataSet), move), move, {
    report: print,
  })
}
