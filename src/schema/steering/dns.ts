// The names in the zone that the regions' DNS servers serve.
export const dnsZone = 'firedrill.test'

/**
 * The DNS names of a data set. They resolve differently only if the stack routes writes to one region.
 * @param group a client group, from 0. Its names have the extra label `g7`, and so their own cache entries.
 * @param tag distinguishes groups that share a resolver, as in `g7-obedient`. It does not affect the answer.
 */
export function dnsNamesOf(dataSet: string, group?: number, tag?: string): Record<'writes' | 'reads', string> {
  const label = group === undefined ? '' : `g${group}${tag === undefined ? '' : `-${tag}`}.`
  return { writes: `${label}${dataSet}.${dnsZone}`, reads: `${label}reads.${dataSet}.${dnsZone}` }
}

/** Splits a lower-case name into its client group, if it has one, and the remaining name. */
export function splitGroup(name: string): { readonly group: number | null; readonly rest: string } {
  const [, group, rest] = /^g(\d{1,3})(?:-[a-z\d-]+)?\.(.+)$/.exec(name) ?? []
  return rest === undefined || rest === dnsZone ? { group: null, rest: name } : { group: Number(group), rest }
}
