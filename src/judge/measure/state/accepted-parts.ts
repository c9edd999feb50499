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

export function isAcceptedTable(table: string, { accept }: Topology): boolean {
  return accept?.tables.some((name) => matches(name, table)) ?? false
}

export function isAccepted({ kind, service, path }: StateItem, topology: Topology): boolean {
  const { accept } = topology
  if (kind === 'files') return acceptedPathsOf(accept, service).some((accepted) => isWithinPath(accepted, path!))
  return kind === 'table' ? isAcceptedTable(path!, topology) : (accept?.parts.includes(service) ?? false)
}

/** The reason that the topology states for accepting this part. */
export function reasonForAccepting({ kind, service, path }: StateItem, { accept }: Topology): string | undefined {
  const covers = (entry: string): boolean => {
    if (kind === 'table') return matches(entry, path!)
    return (
      entry === service ||
      (entry.startsWith(`${service}:`) && isWithinPath(entry.slice(service.length + 1), path ?? ''))
    )
  }
  return Object.entries(accept?.reasons ?? {}).find(([entry]) => covers(entry))?.[1]
}
