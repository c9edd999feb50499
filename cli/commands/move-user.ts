// `move-user`: one user gets another data set as his home, while he goes on ordering.
import { type Command, InvalidArgumentError } from 'commander'
import { orderRequest } from '#protocol/order.ts'
import { many } from '#report/words.ts'
import { formatMs } from '#runbook/objectives.ts'
import { reachEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { moveUser, openHomes, whyUnmovable } from '#world/view/move-user.ts'
import { viewsCalled } from '../data-set-option.ts'
import { hostConfig, interruption, print, say, worldOption } from '../shared.ts'

export function registerMoveUser(program: Command): void {
  program
    .command('move-user')
    .description("move one user's orders to another data set, and make it his home")
    .argument('<customer>', 'as his orders name him', customerFrom)
    .requiredOption('--to <data-set>', 'such as orders2')
    .addOption(worldOption())
    .action(async (customer: string, options: { readonly world: string; readonly to: string }) => {
      const { docker } = await reachEngine(hostConfig())
      await using world = await openWorldOn(docker, options.world)
      const refusal = whyUnmovable(world.topology, customer)
      if (refusal !== null) throw new EnvironmentError(refusal)
      viewsCalled(world, options.to, '--to')
      await using _lock = await lockWorld({ docker, world: world.name, doing: 'move-user', say })
      await using open = new AsyncDisposableStack()
      const homes = await openHomes(world, open)
      interruption('the move is finished first')
      const { orders, heldMs } = await moveUser(homes, customer, options.to)
      print(
        `${customer} is at home in ${options.to}: ${many(orders, 'order')} moved; requests were held for ${formatMs(heldMs)} at most`,
      )
    })
}

function customerFrom(text: string): string {
  if (orderRequest.shape.customer.safeParse(text).success) return text
  throw new InvalidArgumentError('expected a name of 1 to 100 characters')
}
