// Starts the services for which Compose would wait forever, because a dependency becomes healthy only after `setup`.
import type { ContainerFacts } from '#schema/topology/service.ts'
import type { Definition } from '../definition.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import type { Instance } from '../topology.ts'

function dependenciesOf({ outline }: Definition, source: string) {
  return Object.entries(outline.services.get(source)?.depends_on ?? {})
}

/** The containers that Compose only creates. */
export function findHeldServices(definition: Definition): readonly Instance[] {
  const { settings, outline, topology } = definition
  const isHeld = (source: string): boolean =>
    dependenciesOf(definition, source).some(([name, { condition }]) => {
      const awaitsSetup = condition !== 'service_started' && settings.setup.some((command) => command.in === name)
      return awaitsSetup || isHeld(name)
    })
  // Compose writes the secrets and configs that are not files into a container when it starts it.
  const needsCompose = (source: string): boolean => {
    const { secrets = [], configs = [] } = outline.services.get(source)!
    return secrets.length + configs.length > 0
  }
  return topology.instances.filter(({ source }) => isHeld(source) && !needsCompose(source))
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
