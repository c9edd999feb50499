// Tests a user's own check as the search tests a page. A write that is read back needs no such test.
import { extraRequestsCall } from '#schema/operation.ts'
import type { Target } from '#schema/service.ts'
import type { ComposeWorld } from '../health.ts'
import { counterReaderOf, createTrafficMeter, findReachedStores } from '../search/request-traffic.ts'

const msPerRequest = 20
const maxRoundMs = 1000

/** Returns the main database if the workload does not query it every time. @throws if a request or a counter fails */
export async function findUnreachedStore(world: ComposeWorld): Promise<Target | undefined> {
  const { driver, managedStores: [store] = [], instances } = world.topology
  if (driver !== 'check' || store === undefined || store.isOptional) return undefined
  const meter = await createTrafficMeter(await counterReaderOf(world), (ms) => world.sleep(ms))
  const services = instances.map(({ networkOwner }) => networkOwner)
  const send = async (count: number): Promise<number> => {
    const call = extraRequestsCall({
      clients: 1,
      forMs: Math.min(maxRoundMs, count * msPerRequest),
      reads: 1,
      timeoutMs: 10_000,
    })
    const { latenciesMs, failed } = await world.gateway.control(`client.${store.site}`, call)
    if (failed > 0) throw new Error('the check failed')
    return latenciesMs.length
  }
  const reached = await findReachedStores([store.networkOwner], (count) => meter(services, () => send(count)))
  return reached.length === 0 ? store : undefined
}
