// Finds the entries of `second-region` that would also replicate or copy the state that was left behind.
import type { StateItem } from '#schema/record/app-state.ts'
import type { SecondRegion } from '#schema/topology/second-region.ts'
import { isCarried } from './state.ts'

/** The products of which a generated region has replicas. The volume of any other store can be copied. */
const replicable = new Set(['postgres', 'mysql', 'redis'])

const quote = (text: string): string => (/^[\w./:@+-]+$/.test(text) ? text : JSON.stringify(text))

const nameOfCopy = ({ service, path }: Pick<StateItem, 'service' | 'path'>): string => `${service}:${path}`

type List = 'replicate' | 'copy'

/** The entries of `second-region` that would replicate or copy these items. A list that gains no entry is omitted. */
export function additionsFor(plan: SecondRegion | undefined, items: readonly StateItem[]): Map<List, string[]> {
  if (plan === undefined) return new Map()
  const { replicate = [], copy = [] } = Object.groupBy(
    items.filter((item) => item.successor !== null && !isCarried(item, plan)),
    ({ kind, product = '', path }) => {
      if (kind === 'store' && replicable.has(product)) return 'replicate'
      return path === undefined || kind === 'tables' ? 'neither' : 'copy'
    },
  )
  const additions = new Map<List, string[]>()
  if (replicate.length > 0) additions.set('replicate', [...new Set(replicate.map(({ service }) => service))])
  if (copy.length > 0) additions.set('copy', [...new Set(copy.map(nameOfCopy))])
  return additions
}

/**
 * The lines to paste under `second-region`. Each list repeats its present entries, because YAML allows a key only once.
 */
export function linesFor(plan: SecondRegion | undefined, items: readonly StateItem[]): readonly string[] {
  const present = { replicate: plan?.replicated.slice(1) ?? [], copy: plan?.copies.map(nameOfCopy) ?? [] }
  return [...additionsFor(plan, items)].map(
    ([key, names]) => `${key}: [${[...present[key], ...names].map(quote).join(', ')}]`,
  )
}
