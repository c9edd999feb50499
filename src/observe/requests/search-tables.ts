// Asks a load client for the tables that hold a drill's keys.
import { z } from 'zod'
import {
  type RowCount,
  rowCounts,
  type TableReads,
  tablesReply,
  type TablesRequest,
  trackWithinMs,
} from '#schema/load/key-tables.ts'
import { areasOf } from '#schema/topology/layout.ts'
import { reasonOf } from '#util/errors.ts'
import type { RunningWorld } from '#world/running-world.ts'

const call = { method: 'POST', path: '/tables', reply: tablesReply, timeoutMs: 180_000 } as const

export type TableBaseline = Omit<TableReads, 'after'>

/** Prepares every client's searches, because any of them may do the last one. It must precede the first key with this prefix. */
export async function trackTables(world: RunningWorld, prefix: string): Promise<void> {
  if (!world.topology.hasTables) return
  const body = { prefix }
  const track = {
    method: 'POST',
    path: '/tables/track',
    body,
    reply: z.object({}),
    timeoutMs: 4 * trackWithinMs,
  } as const
  // A client that is down now reads the tables in full later.
  await Promise.allSettled(areasOf(world.topology).map(async (area) => world.gateway.control(`client.${area}`, track)))
}

/** Returns undefined if the statistics cannot be read. No verdict depends on them, and the search reports such a server. */
export function countRows(world: RunningWorld): Promise<readonly RowCount[] | undefined> {
  const count = { method: 'GET', path: '/tables/counts', reply: rowCounts, timeoutMs: trackWithinMs } as const
  return world.gateway.control(`client.${world.topology.home}`, count).catch(() => undefined)
}

/** Returns the tables that have gained rows since the `earlier` counts. The servers must not have restarted since. */
export async function measureGrowth(world: RunningWorld, earlier: readonly RowCount[]): Promise<TableReads['growth']> {
  const later = await countRows(world)
  if (later === undefined) return undefined
  // The tables that differ only in an ID or a date have the same name.
  const terms = [...later, ...earlier.map((table) => ({ ...table, count: -table.count }))]
  return [...Map.groupBy(terms, ({ store, name }) => `${store} ${name}`).values()].flatMap((same) => {
    const count = same.reduce((sum, term) => sum + term.count, 0)
    return count > 0 ? { ...same[0]!, count } : []
  })
}

/** Searches the tables for the keys. Returns the reason if the search failed. */
export async function searchTables(
  world: RunningWorld,
  { region, ...body }: TablesRequest & { readonly region: string },
) {
  try {
    const { tables, isOnlyRead } = await world.gateway.control(`client.${region}`, { ...call, body })
    // The name of a Redis key may contain a token.
    return { tables: tables.map((table) => ({ ...table, name: world.redact(table.name) })), isOnlyRead }
  } catch (error) {
    return `the tables could not be read: ${world.redact(reasonOf(error))}`
  }
}
