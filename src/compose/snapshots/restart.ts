// Stops a stack's services for a snapshot, and starts those of a restored one.
import { includesTarget, type Service, type Target } from '#schema/topology/service.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import type { RestartOptions } from '#world/deployment.ts'
import type { Definition } from '../load/definition.ts'
import type { ComposeWorld } from '../health.ts'
import { startInOrder } from '../start/start-order.ts'
import { composeServices, type ComposeTopology, type Instance } from '../topology.ts'
import { findEmptyStores, findMemoryState } from './memory-state.ts'

/** The time that a service gets to stop. Many apps ignore SIGTERM, but a store may have data to save. */
const graceSeconds = { app: 2, store: 20 }

const listStarted = ({ instances }: ComposeTopology): readonly Instance[] =>
  instances.filter(({ role, isDormant }) => role !== 'job' && !isDormant)

/**
 * Stops the services. The stores stop last, so that they have everything that the other services have written.
 * @returns the reason why their files lack data of the setup, or null
 */
export async function stopServices(
  world: ComposeWorld,
  definition: Definition,
  hasWrittenData: (target: Target) => Promise<boolean>,
): Promise<string | null> {
  const { app = [], store = [] } = Object.groupBy(listStarted(world.topology), ({ product }) =>
    product === undefined ? 'app' : 'store',
  )
  await world.stop(app, graceSeconds.app, 'firedrill')
  const empty = await findEmptyStores(world, store)
  await world.stop(store, graceSeconds.store, 'firedrill')
  return findMemoryState(world, definition, async (target) => includesTarget(empty, target) || hasWrittenData(target))
}

/** Starts the testbed and the services. @throws EnvironmentError if a service exits or does not become ready */
export async function startServices(
  world: ComposeWorld,
  definition: Definition,
  { signal, note, beforeStack }: RestartOptions,
): Promise<void> {
  const { pods = [], testbed = [] } = Object.groupBy(composeServices(world.topology), ({ kind, image }) => {
    if (kind === 'pod') return 'pods'
    return kind === 'client' || image !== undefined ? 'testbed' : 'stack'
  })
  const startTestbed = async (service: Service): Promise<void> => {
    await world.launch(service)
    // An app may exit if the relay refuses its first connection.
    if (service.role === 'relay') await world.start([service])
  }
  const resetPod = async (pod: Service): Promise<void> => {
    await world.launch(pod)
    await world.exec(pod, ['firedrill-pod', 'reset'])
  }
  await settleAllOrThrow(pods.map(resetPod))
  const beforeApps = settleAllOrThrow(testbed.map(startTestbed))
  const options = { signal, note, withinMs: definition.settings['ready-within'], beforeApps }
  const stackStarted = beforeStack.then(() => startInOrder(world, definition, listStarted(world.topology), options))
  await settleAllOrThrow([stackStarted, beforeApps])
}
