// Selects the merge rule of a key.
import { supportedWrites } from '#services/shared/multi-writer/rules.ts'
import type { MultiWriterTopology, RuleSetting } from '#services/shared/multi-writer/topology.ts'
import { byValue, max } from './core/by-value.ts'
import { counter } from './core/counter.ts'
import { lww } from './core/lww.ts'
import { orSet } from './core/or-set.ts'
import type { Rule } from './core/rule.ts'
import { siblings } from './core/siblings.ts'
import { loadMerge } from './user-rule.ts'

export type RuleLookup = (key: string) => Rule & { readonly writes: readonly string[] }

/** @throws if a user's module cannot be loaded */
export async function loadRules(topology: MultiWriterTopology): Promise<RuleLookup> {
  const keepAll = siblings(topology['max-siblings'])
  const builtIn = { lww: topology.clock === 'vector' ? keepAll : lww, counter, set: orSet, max, siblings: keepAll }
  const load = async ([prefix, setting]: [string, RuleSetting]) => {
    const rule: Rule = typeof setting === 'string' ? builtIn[setting] : byValue(await loadMerge(setting.source))
    return { ...rule, prefix, writes: supportedWrites(setting) }
  }
  const rules = await Promise.all(Object.entries(topology.rules).map(load))
  const fallback = await load(['', 'lww'])
  return (key) => rules.find(({ prefix }) => key.startsWith(prefix)) ?? fallback
}
