// Describes the parts of a compose stack that no drill tests, and how to include them. Pure.
import { findScheme } from '#databases/registry.ts'
import type { Service } from '#schema/topology/service.ts'
import type { ComposeTopology } from './topology.ts'

export function describeNotCovered(topology: ComposeTopology, services: readonly Service[]): readonly string[] {
  const own = services.filter(({ kind }) => kind === 'stack')
  const outside = own
    .filter(({ site }) => site === null)
    .map(({ service }) => service)
    .join(', ')
  const listed = topology.dependencies?.map(({ service }) => service)
  const stores = own.filter(({ product, isApp }) => product !== undefined && !isApp)
  const unlisted = stores.map(({ service }) => service).filter((name) => listed?.includes(name) === false)
  const messages: string[] = []
  if (outside !== '')
    messages.push(`No WAN fault affects the traffic through ${outside}, which is in no region. Place it in one.`)
  if (unlisted.length > 0)
    messages.push(
      `No case tests a failover of ${unlisted.join(', ')}. Add each store to "dependencies" in the topology.`,
    )
  const ofDriver = findScheme(topology.driver)?.database.notCovered
  return ofDriver === undefined ? messages : [...messages, ofDriver]
}
