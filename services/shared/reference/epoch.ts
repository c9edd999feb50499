// Epochs, WAL positions and epoch histories: the inputs to fencing and promotion decisions.
import { z } from 'zod'
import { regionName } from '#schema/topology/sites.ts'

/** Postgres log sequence number as text, `16/B374D848`. */
export const lsn = z.string().regex(/^[0-9A-F]{1,8}\/[0-9A-F]{1,8}$/)

/** Converts an LSN to a byte offset in the WAL. */
export function lsnToBigInt(text: string): bigint {
  const slash = text.indexOf('/')
  return (BigInt(`0x${text.slice(0, slash)}`) << 32n) + BigInt(`0x${text.slice(slash + 1)}`)
}

/** Comparator for sorting LSNs in ascending order. */
export function compareLsns(left: string, right: string): number {
  if (left === right) return 0
  const leftAt = left.indexOf('/')
  const rightAt = right.indexOf('/')
  // With equal digit counts, string order is numeric order.
  if (leftAt === rightAt && left.length === right.length) return left < right ? -1 : 1
  return (
    Number.parseInt(left.slice(0, leftAt), 16) - Number.parseInt(right.slice(0, rightAt), 16) ||
    Number.parseInt(left.slice(leftAt + 1), 16) - Number.parseInt(right.slice(rightAt + 1), 16)
  )
}

export function lsnFromBigInt(value: bigint): string {
  const hex = (part: bigint): string => part.toString(16).toUpperCase()
  return `${hex(value >> 32n)}/${hex(value & 0xffffffffn)}`
}

/** A node's history: each epoch and the LSN at which its first record lies, ascending (Kafka's leader-epoch cache, KIP-101). */
export const history = z.array(z.object({ epoch: z.number().int().positive(), startLsn: lsn }))
export type History = z.infer<typeof history>

/** A position: epoch of the last flushed record (0: none), then LSN. Compared in this order, as Raft compares (term, index). */
export const position = z.object({ epoch: z.number().int().nonnegative(), lsn })
export type Position = z.infer<typeof position>

export function comparePositions(left: Position, right: Position): number {
  return left.epoch - right.epoch || compareLsns(left.lsn, right.lsn)
}

/** The value of etcd key `/firedrill/<dataSet>/epoch`. Changed by compare-and-swap on its mod revision only. */
export const epochRecord = z.object({
  epoch: z.number().int().positive(),
  /** Region and incarnation of the controller that claimed the epoch. No other controller may act in it. */
  owner: regionName,
  incarnation: z.string(),
  /** `claimed`: promises are being gathered; `active`: `primary` has its first quorum-acked commit. */
  state: z.enum(['claimed', 'active']),
  primary: regionName.nullable(),
  /** The primary of the last active epoch before this one: the one to be fenced while this epoch is `claimed`. */
  previous: regionName.nullable(),
  /** History of the primary, own epoch included, once `active`. */
  history,
  /**
   * With two regions and `commit: quorum`: the node that may have acknowledged writes that the other lacks. Any promotion
   * requires its promise. Null if both nodes have all writes, and in other topologies.
   */
  alone: regionName.nullable().default(null),
  /** Set by an aborted switchover: no epoch above `epoch`, up to this one, will ever have a primary (contributing/safety.md#switchovers). */
  abandoned: z.number().int().positive().optional(),
})
export type EpochRecord = z.infer<typeof epochRecord>

/** The highest epoch that has been claimed; 0 if none. Unlike `record.epoch`, it never decreases. */
export function lastClaimedEpoch(record: EpochRecord | null | undefined): number {
  return record?.abandoned ?? record?.epoch ?? 0
}
