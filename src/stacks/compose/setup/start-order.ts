// Starts services in the order of their dependencies where Compose cannot: during `setup`, after a restore or a failover.
import { type ContainerFacts, targetName } from '#schema/topology/service.ts'
import { EnvironmentError } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import type { Definition } from '../definition.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import { readListeningPorts } from '../ports.ts'
import type { Instance } from '../topology.ts'

const pollIntervalMs = 100

function dependenciesOf({ outline }: Definition, source: string) {
  return Object.entries(outline.services.get(source)?.depends_on ?? {})
}

/**
 * The containers that Compose creates but must not start. They depend on a service that may become healthy only after
 * `setup`, for which Compose would wait forever.
 */
export function findHeldServices(definition: Definition): readonly Instance[] {
  const { settings, topology } = definition
  const isHeld = (source: string): boolean =>
    dependenciesOf(definition, source).some(([name, { condition }]) => {
      const awaitsSetup = condition !== 'service_started' && settings.setup.some((command) => command.in === name)
      return awaitsSetup || isHeld(name)
    })
  return topology.instances.filter(({ source }) => isHeld(source))
}

function meets(condition: string, facts: ContainerFacts | undefined): boolean {
  if (condition === 'service_healthy') return facts?.health === 'healthy'
  if (condition === 'service_started') return facts?.state !== 'created'
  return facts?.state === 'exited' && facts.exitCode === 0
}

/** Starts each container that has never run, if its dependencies are ready. */
export async function startWaitingServices(
  world: ComposeWorld,
  definition: Definition,
  containers: readonly ContainerFacts[],
): Promise<void> {
  const { instances } = world.topology
  for (const instance of instances) {
    if (instance.isDormant || findContainer(containers, instance)?.state !== 'created') continue
    const isStartable = dependenciesOf(definition, instance.source).every(([name, { condition }]) =>
      instances.every((other) => other.source !== name || meets(condition, findContainer(containers, other))),
    )
    if (isStartable) await world.launch(instance)
  }
}

interface StartOptions {
  readonly signal: AbortSignal
  readonly note: (text: string) => void
  /** The deadline for each service. */
  readonly withinMs: number
  /** The apps start only after this promise has resolved. */
  readonly beforeApps?: Promise<unknown>
  /** The ports that services other than stores must open. */
  readonly ports?: Readonly<Record<string, number>>
}

/**
 * Starts each container as soon as those among them that it depends on are ready, and the apps after the stores. Docker
 * would run the first health check only after its interval, so the checks are run here.
 * @throws EnvironmentError if a service exits or does not become ready, or a job fails
 */
export async function startInOrder(
  world: ComposeWorld,
  { outline }: Definition,
  instances: readonly Instance[],
  { signal, note, withinMs, beforeApps = Promise.resolve(), ports = {} }: StartOptions,
): Promise<void> {
  const { dependencies = [], apps = [] } = world.topology
  const failed = new AbortController()
  const factsOf = async (instance: Instance) => findContainer(await world.containers(), instance)
  const waitFor = async (instance: Instance, isReady: () => Promise<boolean>): Promise<void> => {
    const name = targetName(instance)
    const poll = async (): Promise<readonly string[]> => {
      if (await isReady()) return []
      const { state, exitCode } = (await factsOf(instance)) ?? {}
      if (state === 'exited' && (instance.role !== 'job' || exitCode !== 0))
        throw new EnvironmentError(`${name} exited`)
      return [`${name} is starting`]
    }
    const ended = AbortSignal.any([signal, failed.signal])
    if ((await waitUntil(poll, withinMs, ended, note, pollIntervalMs)).length > 0)
      throw new EnvironmentError(`${name} did not become ready`)
  }

  const listening = new Map(instances.map((instance) => [instance, Promise.withResolvers<void>()]))
  const ready = new Map(instances.map((instance) => [instance, Promise.withResolvers<void>()]))
  const storePortOf = ({ service }: Instance) =>
    apps.includes(service) ? undefined : dependencies.find((store) => store.service === service)?.port
  const dependsOn = (instance: Instance) => outline.services.get(instance.source)!.depends_on
  const aborted = new Promise((resolve) => failed.signal.addEventListener('abort', resolve))
  const start = async (instance: Instance): Promise<void> => {
    const isApp = apps.includes(instance.service)
    const prerequisites = instances.flatMap((other) => {
      const condition = dependsOn(instance)[other.source]?.condition
      if (condition !== undefined && condition !== 'service_started') return ready.get(other)!.promise
      const isStore = storePortOf(other) !== undefined && Object.keys(dependsOn(other)).length === 0
      return condition !== undefined || (isApp && isStore) ? listening.get(other)!.promise : []
    })
    await Promise.race([Promise.all([...prerequisites, isApp && beforeApps]), aborted])
    failed.signal.throwIfAborted()
    await world.launch(instance)
    const listensOn = (port: number) => async () => (await readListeningPorts(world, instance)).includes(port)
    const [storePort, port] = [storePortOf(instance), ports[instance.service]]
    if (storePort !== undefined) await waitFor(instance, listensOn(storePort))
    listening.get(instance)!.resolve()
    if (port !== undefined) await waitFor(instance, listensOn(port))
    const hasFinished = async () => meets('service_completed_successfully', await factsOf(instance))
    await waitFor(instance, instance.role === 'job' ? hasFinished : () => world.runHealthCheck(instance))
    ready.get(instance)!.resolve()
  }
  await Promise.all(
    [beforeApps, ...instances.map(start)].map((started) => started.catch((error: unknown) => failed.abort(error))),
  )
  failed.signal.throwIfAborted()
}
