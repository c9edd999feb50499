// Implements `depends_on` across hosts, since each Compose process sees only its own.
import { composeKey } from '../docker/testbed.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import { type ContainerFacts, targetName } from '../running-world.ts'
import type { ServiceEntry } from './split-file.ts'

/**
 * Selects the pending services whose dependencies are satisfied. Pure.
 * @throws EnvironmentError if a dependency has failed
 */
export function startableServices(
  pending: ReadonlyMap<string, Pick<ServiceEntry, 'depends_on' | 'network_mode'>>,
  containers: readonly ContainerFacts[],
): readonly string[] {
  const isSatisfied = (key: string, condition: string): boolean => {
    const facts = containers.find((each) => composeKey(each) === key)
    if (pending.has(key) || facts === undefined) return false
    const { state, health, exitCode } = facts
    if (condition === 'service_started') return true
    const needsHealth = condition === 'service_healthy'
    if (needsHealth ? health === 'healthy' : state === 'exited' && exitCode === 0) return true
    if (state !== 'exited' && !(needsHealth && state === 'running' && health !== 'starting')) return false
    throw new EnvironmentError(`${targetName(facts)} does not meet the condition ${condition} of a dependent service`)
  }
  // Compose starts the owner of a network namespace together with its guest.
  const canStart = (key: string): boolean => {
    const { depends_on: dependencies = {}, network_mode: mode } = pending.get(key) ?? {}
    if (mode?.startsWith('service:') === true && !canStart(mode.slice('service:'.length))) return false
    return Object.entries(dependencies).every(([other, { condition }]) => isSatisfied(other, condition))
  }
  return [...pending.keys()].filter(canStart)
}
