// Starts the services that wait for a health check. Compose would wait for Docker, whose first check comes only after
// the check's interval, and often long after the service is ready.
import { type ContainerFacts, includesTarget, targetName } from '#schema/topology/service.ts'
import { EnvironmentError } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import type { Definition } from '../load/definition.ts'
import type { Instance } from '../topology.ts'
import { dependenciesOf, startWaitingServices } from './start-order.ts'

const pollIntervalMs = 200

/** The containers that wait for a health check, directly or through another service. */
export function findHealthDependents(definition: Definition): readonly Instance[] {
  const awaitsHealth = (source: string): boolean =>
    dependenciesOf(definition, source).some(
      ([name, { condition }]) => condition === 'service_healthy' || awaitsHealth(name),
    )
  return definition.topology.instances.filter(({ source }) => awaitsHealth(source))
}

/** Whether this service is a job that firedrill starts, so that Compose must not wait for its end. */
export function isLateJob(definition: Definition, name: string): boolean {
  return findHealthDependents(definition).some(({ source, role }) => source === name && role === 'job')
}

/** Describes why a dependency can no longer meet its condition. */
function findFailure(condition: string, { state, health, exitCode }: ContainerFacts): string | undefined {
  if (condition === 'service_started') return undefined
  if (state === 'exited' && (exitCode !== 0 || condition === 'service_healthy')) return `exited with status ${exitCode}`
  if (condition !== 'service_healthy' || state !== 'running') return undefined
  if (health === undefined) return 'has no health check'
  return health === 'unhealthy' ? 'is unhealthy' : undefined
}

/** Resolves once each of them has been started. @throws EnvironmentError if a dependency fails; Interrupted */
export async function startDependents(
  world: ComposeWorld,
  definition: Definition,
  dependents: readonly Instance[],
  { signal, note }: Readonly<{ signal: AbortSignal; note: (text: string) => void }>,
): Promise<void> {
  function requireViable(dependent: Instance, containers: readonly ContainerFacts[]): void {
    for (const [name, { condition }] of dependenciesOf(definition, dependent.source)) {
      const instances = world.topology.instances.filter(({ source }) => source === name)
      for (const facts of containers.filter((container) => includesTarget(instances, container))) {
        const failure = findFailure(condition, facts)
        if (failure !== undefined)
          throw new EnvironmentError(`${dependent.source} cannot start, because ${targetName(facts)} ${failure}`)
      }
    }
  }
  async function poll(): Promise<readonly string[]> {
    await startWaitingServices(world, definition)
    const containers = await world.containers()
    const waiting = dependents.filter((dependent) => findContainer(containers, dependent)?.state === 'created')
    for (const dependent of waiting) requireViable(dependent, containers)
    return waiting.map(({ source }) => `${source} waits for its dependencies`)
  }
  await waitUntil(poll, Infinity, signal, note, pollIntervalMs)
}
