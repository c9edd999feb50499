// Implements `depends_on` across hosts, because each Compose process sees only the services of its own host.
import { EnvironmentError } from '#util/errors.ts'
import { type ContainerFacts, targetName } from '#schema/topology/service.ts'
import { composeKey } from '#schema/world/compose-file.ts'
import type { ServiceEntry } from './split-file.ts'

/**
 * Selects the pending services whose dependencies are satisfied. Pure.
 * @throws EnvironmentError if a dependency has failed
 */
export function startableServices(
  pending: ReadonlyMap<string, Partial<ServiceEntry>>,
  containers: readonly ContainerFacts[],
): readonly string[] {
  const isSatisfied = (key: string, condition: string, isRequired = true): boolean => {
    const facts = containers.find((container) => composeKey(container) === key)
    if (pending.has(key) || facts === undefined) return false
    const { state, health, exitCode } = facts
    if (condition === 'service_started') return true
    const needsHealth = condition === 'service_healthy'
    if (needsHealth ? health === 'healthy' : state === 'exited' && exitCode === 0) return true
    if (state !== 'exited' && !(needsHealth && state === 'running' && health !== 'starting')) return false
    if (!isRequired) return true
    throw new EnvironmentError(`${targetName(facts)} does not meet the condition ${condition} of a dependent service`)
  }
  return [...pending].flatMap(([key, { depends_on: stated = {}, volumes_from: lenders = [], ...entry }]) => {
    const owners = ['network_mode', 'pid', 'ipc'].flatMap(
      (mode) => /^service:(.+)/.exec(String(entry[mode]))?.[1] ?? [],
    )
    if ([...owners, ...lenders].some((other) => pending.has(other.split(':')[0]!))) return []
    return Object.entries(stated).every(([other, dependency]) =>
      isSatisfied(other, dependency.condition, dependency.required),
    )
      ? key
      : []
  })
}
