// The writes and workloads that each merge rule supports.
import { type WorkloadName, databaseWorkloads, writeTypes } from '#schema/load/workload.ts'
import type { MultiWriterTopology, RuleSetting } from './topology.ts'

const ruleWrites = {
  lww: writeTypes,
  siblings: writeTypes,
  counter: ['increment', 'transfer'],
  set: ['insert', 'remove'],
  max: ['put'],
}
const workloadWrites = { register: 'put', counter: 'increment', 'or-set': 'insert', bank: 'transfer' }

export function supportedWrites(rule: RuleSetting): readonly string[] {
  return typeof rule === 'string' ? ruleWrites[rule] : ['put']
}

/** The keys of a shared workload start with its name and a colon. The keys of `set` have no prefix. */
export function supportedWorkloads(rules: MultiWriterTopology['rules']): readonly WorkloadName[] {
  return databaseWorkloads.filter((name) =>
    Object.entries(rules).every(([prefix, rule]) => {
      const applies = name !== 'set' && `${name}:`.startsWith(prefix)
      return !applies || supportedWrites(rule).includes(workloadWrites[name])
    }),
  )
}
