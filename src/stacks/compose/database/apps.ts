// Finds the services that a drill restarts if a failover of the database has damaged them.
import { stringsIn } from '#util/json-strings.ts'
import type { Outline } from '../outline.ts'
import { findInstances } from '../placement.ts'
import { recognize } from '../recognize.ts'
import type { Instance } from '../topology.ts'

/**
 * An app is in a region, and names the database, receives the workload, or is the user's own program, whose code may
 * name the database. Other services, such as caches and brokers, are slow to start or would lose their data.
 */
export function findApps(outline: Outline, instances: readonly Instance[], workload: unknown): readonly string[] {
  const namedIn = (settings: unknown): readonly Instance[] =>
    stringsIn(settings)
      .flatMap(({ text }) => text.split(/[^\w.-]+/))
      .flatMap((word) => findInstances(outline, instances, word))
  const entryPoints = namedIn(workload)
  const isApp = (instance: Instance): boolean => {
    const service = outline.services.get(instance.source)!
    const named = namedIn([Object.keys(service.depends_on), service.environment, service.command, service.links])
    const isOwn = service.build !== undefined && recognize(instance.source, service) === undefined
    return isOwn || entryPoints.includes(instance) || named.some(({ role }) => role === 'replica')
  }
  return instances
    .filter(({ role, site }) => role === 'service' && site !== null)
    .filter(isApp)
    .map(({ service }) => service)
}
