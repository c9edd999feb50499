// Looks up whether the topology accepts a displaced part.
import type { StateItem } from '#schema/record/app-state.ts'
import { acceptedPathsOf } from '#schema/topology/accept.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { isWithinPath } from '#util/paths.ts'

/** The search for keys names a series of tables, such as shards, with a `*` in place of an ID or a date. */
function matches(accepted: string, table: string): boolean {
  const parts = accepted.split('*').map((part) => RegExp.escape(part))
  return new RegExp(`^${parts.join('.+')}$`).test(table)
}

export function isAccepted({ kind, service, path }: StateItem, { accept }: Topology): boolean {
  if (kind === 'files') return acceptedPathsOf(accept, service).some((accepted) => isWithinPath(accepted, path!))
  return (
    (kind === 'table' ? accept?.tables.some((name) => matches(name, path!)) : accept?.parts.includes(service)) ?? false
  )
}
