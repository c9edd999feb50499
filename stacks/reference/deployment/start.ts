// The start order of a new world. Compose 1.29 would start its containers in a random order, over 20 s on two cores.
import type { StartContext } from '#harness/plugin.ts'
import { settleAllOrThrow } from '#runtime/all-done.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { containersOf } from './compose-entries.ts'

/**
 * Starts Kafka first, because it takes longest. Starts the controllers last and together: they would fail over from a home
 * region that is still starting, and the world would then have to fail back.
 */
export async function startInOrder(context: StartContext<ReferenceTopology>): Promise<void> {
  const { world, signal } = context
  await context.up({ start: false })
  const { slow, controllers, others } = Object.groupBy(containersOf(world.topology), ({ service, isSlowToStart }) => {
    if (service === 'controller') return 'controllers'
    return isSlowToStart ? 'slow' : 'others'
  })
  const startRest = async (): Promise<void> => {
    await world.start(others ?? [], 'normal')
    signal.throwIfAborted()
    await world.start(controllers ?? [], 'normal')
  }
  await settleAllOrThrow([world.start(slow ?? [], 'normal'), startRest()])
}
