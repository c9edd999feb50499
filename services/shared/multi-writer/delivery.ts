// The messages between consumer groups and their sink. See shipped-stacks/multi-writer/README.md#event-delivery.
import { z } from 'zod'
import { type Layout, remoteAreasOf } from '#schema/topology/layout.ts'

export const groupNames = ['at-most-once', 'at-least-once', 'deduplicating'] as const
export const groupName = z.enum(groupNames)
export type GroupName = z.infer<typeof groupName>

/** The last sequence number of each origin; 0 if absent. Unlike Kafka offsets, these are the same in every region. */
export const offsets = z.record(z.string(), z.number())
export type Offsets = z.infer<typeof offsets>

export const eventId = z.object({ origin: z.string(), seq: z.number() })
export type EventId = z.infer<typeof eventId>

/** POST /sync on the sink: requests or renews a group's lease, and applies `events` if `term` is still current. */
export const syncRequest = z.object({
  group: groupName,
  region: z.string(),
  /** Unique to one run of a process. */
  member: z.string(),
  term: z.number().nullable(),
  committed: offsets,
  /** Whether the member still intends to deliver events that it has committed. */
  hasBatch: z.boolean(),
  events: z.array(eventId),
})
export type SyncRequest = z.infer<typeof syncRequest>

/** `term` is null for a standby. `replicated` has the commits that have reached a standby. */
export const syncReply = z.object({ term: z.number().nullable(), replicated: offsets })
export type SyncReply = z.infer<typeof syncReply>

/** `finished`: the group will deliver nothing more up to here. `effects`: in order of application; null if not recording. */
const groupReport = z.object({ region: z.string().nullable(), finished: offsets, effects: z.array(eventId).nullable() })
export type GroupReport = z.infer<typeof groupReport>

/** GET /groups on the sink. POST /recording discards the recorded effects, starts recording and returns the same. */
export const groupsReply = z.record(groupName, groupReport)

export function sinkHost(layout: Layout): string {
  return `sink.${remoteAreasOf(layout)[0]}`
}

export function covers(ahead: Offsets, behind: Offsets): boolean {
  return Object.entries(behind).every(([origin, seq]) => (ahead[origin] ?? 0) >= seq)
}

export function mergeOffsets(left: Offsets, right: Offsets): Offsets {
  return { ...left, ...Object.fromEntries(Object.entries(right).filter(([origin, seq]) => seq > (left[origin] ?? 0))) }
}
