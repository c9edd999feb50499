// Finds the services that a workload names.
import type { Instance } from '../topology.ts'
import type { Outline } from './outline.ts'
import { findInstances } from './placement.ts'
import type { TopologySettings } from './topology-schema.ts'

type Workload = TopologySettings['workload']

/** The words of a workload that may name its hosts: all but credentials, schemes and paths. */
export function hostNamesIn(workload: Workload): readonly string[] {
  const text = JSON.stringify(
    typeof workload === 'string' ? workload : { ...workload, verify: null, effect: null, service: null },
  )
  return text.replaceAll(/[\w+]+:\/\/([^/"]*@)?|\/[^"]*/g, ' ').split(/[^\w.-]+/)
}

/**
 * Sets `counterparts`.
 * @param workloads one for each region. They differ only in single words, so their hosts pair up by position.
 */
export function withCounterparts(
  outline: Outline,
  instances: readonly Instance[],
  workloads: readonly Workload[],
): readonly Instance[] {
  const words = workloads.map(hostNamesIn)
  const groups = words[0]!.map((_, index) => words.flatMap((own) => findInstances(outline, instances, own[index]!)))
  return instances.map((instance) => {
    const others = groups.filter((group) => group.includes(instance)).flat()
    const names = others.filter(({ site }) => site !== instance.site).map(({ service }) => service)
    return names.length === 0 ? instance : { ...instance, counterparts: [...new Set(names)] }
  })
}
