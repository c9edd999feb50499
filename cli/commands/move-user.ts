import { type Command, InvalidArgumentError } from 'commander'
import { orderRequest } from '#services/shared/reference/order.ts'
import { formatCount } from '#harness/report/format.ts'
import { formatMs } from '#harness/measure/verdict/evaluate-objective.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { asReference } from '#stacks/reference/control/data-set-view.ts'
import { moveUser, openHomeSessions, checkUserMovable } from '#stacks/reference/control/move-user.ts'
import { selectDataSetViews } from '../data-set-option.ts'
import { hostConfig, createInterruptSignal, print, printNotice, worldOption } from '../shared.ts'
import { ensureWatchdog } from '../watchdog.ts'

export function registerMoveUser(program: Command): void {
  program
    .command('move-user')
    .description('move a user and their orders to another data set')
    .argument('<customer>', 'customer name, as stored in the orders', parseCustomer)
    .requiredOption('--to <data-set>', 'destination data set, such as orders2')
    .addOption(worldOption())
    .action(async (customer: string, options: { readonly world: string; readonly to: string }) => {
      const engine = await requireEngine(hostConfig())
      const { docker } = engine
      await using opened = await openWorldOn(docker, options.world)
      const world = asReference(opened)
      const refusal = checkUserMovable(world.topology, customer)
      if (refusal !== null) throw new EnvironmentError(refusal)
      selectDataSetViews(world, options.to, '--to')
      await using _lock = await lockWorld({ docker, world: world.name, doing: 'move-user', say: printNotice })
      await ensureWatchdog(engine, world.name)
      await using open = new AsyncDisposableStack()
      const homes = await openHomeSessions(world, open)
      createInterruptSignal('finishing the move before exiting')
      const { orders, heldMs } = await moveUser(world.gateway, homes, customer, options.to)
      print(
        `moved ${customer} to ${options.to} with ${formatCount(orders, 'order')}; requests were paused for at most ${formatMs(heldMs)}`,
      )
    })
}

function parseCustomer(text: string): string {
  if (orderRequest.shape.customer.safeParse(text).success) return text
  throw new InvalidArgumentError('Use a name of 1 to 100 characters')
}
