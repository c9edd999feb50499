// Repeats a case with `target: each` for every app and proxy. It edits the syntax tree, so errors keep their line numbers.
import { type Document, isMap, isSeq, visit, type YAMLMap } from 'yaml'
import type { Service } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { listServices } from '#world/registry.ts'
import type { Problem } from '#schema/problem.ts'

function faultsOnEach(runbookCase: YAMLMap): readonly YAMLMap[] {
  const faults: YAMLMap[] = []
  visit(runbookCase, {
    Pair(_key, { key, value }) {
      if (String(key) === 'fault' && isMap(value) && value.get('target') === 'each') faults.push(value)
    },
  })
  return faults
}

/** @param group the services of one pod, which fail together */
function copyFor(template: YAMLMap, group: readonly Service[]): YAMLMap {
  const copy = template.clone() as YAMLMap
  const suffix = group[0]!.hostname.toLowerCase().replaceAll('_', '-')
  if (template.has('name')) {
    copy.set('kind', template.get('kind') ?? template.get('name'))
    copy.set('name', `${String(template.get('name'))}-${suffix}`)
  }
  copy.set('services', [group[0]!.hostname])
  for (const fault of faultsOnEach(copy)) fault.set('target', group.map(({ service }) => service).join(', '))
  return copy
}

/** @param topology null if the runbook's own `topology` block configures the stack, which then has no user services */
export function expandEachTarget(document: Document, topology: Topology | null): Problem | null {
  const cases = document.get('cases', true)
  if (!isSeq(cases)) return null
  const services = topology === null ? [] : listServices(topology).filter(({ kind }) => kind === 'stack')
  const expanded: unknown[] = []
  for (const [index, template] of cases.items.entries()) {
    if (!isMap(template) || faultsOnEach(template).length === 0) {
      expanded.push(template)
      continue
    }
    const mustMove = faultsOnEach(template).some((fault) => fault.get('new-address') === true)
    if (mustMove && topology?.hosts !== undefined) {
      const message = 'services cannot change their address on several Docker hosts. Remove "hosts" from the topology.'
      return { path: ['cases', index], message }
    }
    const groups = [...Map.groupBy(services, ({ hostname }) => hostname).values()]
      .filter((group) => group.some(({ isAppOrProxy, canMove }) => isAppOrProxy && (canMove || !mustMove)))
      .filter((group) => group.every(({ role, isDormant }) => role === 'service' && !isDormant))
    if (groups.length === 0) {
      const needed = mustMove ? 'an app or proxy whose address can change' : 'an app or proxy'
      const message = `"target: each" needs a compose stack with ${needed}. Place one in a region, or name the target.`
      return { path: ['cases', index], message }
    }
    expanded.push(...groups.map((group) => copyFor(template, group)))
  }
  cases.items = expanded
  return null
}
