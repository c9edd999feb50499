// Builds the `second-region` setting that would also replicate or copy the state that was left behind.
import type { StateItem } from '#schema/record/app-state.ts'
import type { SecondRegion } from '#schema/topology/second-region.ts'
import { isCarried } from './state.ts'

/** The products of which a generated region has replicas. The volume of any other store can be copied. */
const replicable = new Set(['postgres', 'mysql', 'redis'])

const quote = (text: string): string => (/^[\w./:@+-]+$/.test(text) ? text : JSON.stringify(text))

/**
 * The `second-region` setting that would also replicate or copy these items. It includes the existing entries, so the
 * user can paste it over the current setting. Undefined if no entry would help.
 */
export function planWith(plan: SecondRegion | undefined, items: readonly StateItem[]): string | undefined {
  if (plan === undefined) return undefined
  const { replicate = [], copy = [] } = Object.groupBy(
    items.filter((item) => item.successor !== null && !isCarried(item, plan)),
    ({ kind, product = '', path }) => {
      if (kind === 'store' && replicable.has(product)) return 'replicate'
      return path === undefined || kind === 'tables' ? 'neither' : 'copy'
    },
  )
  if (replicate.length + copy.length === 0) return undefined
  const lists = {
    replicate: [...plan.replicated.slice(1), ...replicate.map(({ service }) => service)],
    copy: [...plan.copies, ...copy].map(({ service, path }) => `${service}:${path}`),
  }
  const entries = Object.entries(lists)
    .filter(([, names]) => names.length > 0)
    .map(([key, names]) => `${key}: [${[...new Set(names)].map(quote).join(', ')}]`)
  return `second-region: { ${entries.join(', ')} }`
}
