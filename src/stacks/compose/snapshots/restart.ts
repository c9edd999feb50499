// Stops a stack's services for a snapshot, and starts those of a restored one.
import { type Service, targetName } from '#schema/topology/service.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { EnvironmentError } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import type { Definition } from '../definition.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import { readListeningPorts } from '../ports.ts'
import { composeServices, type ComposeTopology, type Instance } from '../topology.ts'

/** Many apps ignore SIGTERM. A store may have data to save. */
const graceSeconds = { app: 2, store: 20 }
const pollIntervalMs = 100
/** A pod adds its traffic counters last. A kernel that cannot count only delays the start. */
const waitForRules =
  'for _ in $(seq 100); do nft list set ip traffic addresses >/dev/null 2>&1 && break; sleep 0.03; done'

const listStarted = ({ instances }: ComposeTopology): readonly Instance[] =>
  instances.filter(({ role, isDormant }) => role !== 'job' && !isDormant)

/** The stores stop last, so that they have everything that the other services have written. */
export async function stopServices(world: ComposeWorld): Promise<void> {
  const { app = [], store = [] } = Object.groupBy(listStarted(world.topology), ({ product }) =>
    product === undefined ? 'app' : 'store',
  )
  await world.stop(app, graceSeconds.app)
  await world.stop(store, graceSeconds.store)
}

/**
 * Starts each service as soon as those that it depends on are ready, and the apps after the stores. The pods have been
 * launched. Docker would run the first health check only after its interval, so the checks are run here.
 * @throws EnvironmentError if a service exits or does not become ready
 */
export async function startServices(
  world: ComposeWorld,
  { outline, settings }: Definition,
  signal: AbortSignal,
  note: (text: string) => void,
): Promise<void> {
  const { dependencies = [], apps = [] } = world.topology
  const instances = listStarted(world.topology)
  const services = composeServices(world.topology)
  const { pods = [], testbed = [] } = Object.groupBy(services, ({ kind, image }) => {
    if (kind === 'pod') return 'pods'
    return kind === 'client' || image !== undefined ? 'testbed' : 'stack'
  })
  const failed = new AbortController()
  const waitFor = async (instance: Instance, isReady: () => Promise<boolean>): Promise<void> => {
    const name = targetName(instance)
    const poll = async (): Promise<readonly string[]> => {
      if (await isReady()) return []
      if (findContainer(await world.containers(), instance)?.state === 'exited')
        throw new EnvironmentError(`${name} exited`)
      return [`${name} is starting`]
    }
    const ended = AbortSignal.any([signal, failed.signal])
    if ((await waitUntil(poll, settings['ready-within'], ended, note, pollIntervalMs)).length > 0)
      throw new EnvironmentError(`${name} did not become ready`)
  }
  const startTestbed = async (service: Service): Promise<void> => {
    await world.launch(service)
    // An app may exit if the relay refuses its first connection.
    if (service.role === 'relay') await world.start([service])
  }
  await settleAllOrThrow(pods.map((pod) => world.exec(pod, ['sh', '-c', waitForRules])))

  const listening = new Map(instances.map((instance) => [instance, Promise.withResolvers<void>()]))
  const healthy = new Map(instances.map((instance) => [instance, Promise.withResolvers<void>()]))
  const portOf = ({ service }: Instance) =>
    apps.includes(service) ? undefined : dependencies.find((store) => store.service === service)?.port
  const dependsOn = (instance: Instance, other: Instance) =>
    outline.services.get(instance.source)!.depends_on[other.source]
  const testbedStart = settleAllOrThrow(testbed.map(startTestbed))
  const aborted = new Promise((resolve) => failed.signal.addEventListener('abort', resolve))
  const start = async (instance: Instance): Promise<void> => {
    const isApp = apps.includes(instance.service)
    const prerequisites = instances.flatMap((other) => {
      const condition = dependsOn(instance, other)?.condition
      if (condition === 'service_healthy') return healthy.get(other)!.promise
      const isStore =
        portOf(other) !== undefined && Object.keys(outline.services.get(other.source)!.depends_on).length === 0
      return condition !== undefined || (isApp && isStore) ? listening.get(other)!.promise : []
    })
    await Promise.race([Promise.all([...prerequisites, isApp && testbedStart]), aborted])
    failed.signal.throwIfAborted()
    await world.launch(instance)
    const port = portOf(instance)
    if (port !== undefined)
      await waitFor(instance, async () => (await readListeningPorts(world, instance)).includes(port))
    listening.get(instance)!.resolve()
    await waitFor(instance, () => world.runHealthCheck(instance))
    healthy.get(instance)!.resolve()
  }
  await Promise.all(
    [testbedStart, ...instances.map(start)].map((own) => own.catch((error: unknown) => failed.abort(error))),
  )
  failed.signal.throwIfAborted()
}
