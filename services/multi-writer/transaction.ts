// Applies local writes and replicated changes in memory. store.ts loads the inputs and commits the results.
import { isDeepStrictEqual } from 'node:util'
import { ZodError } from 'zod'
import { type Change, change, type Write } from '#services/shared/multi-writer/api.ts'
import { covers } from '#services/shared/multi-writer/delivery.ts'
import { monotonicMs } from '#util/clock.ts'
import { firstIssue, messageOf } from '#util/errors.ts'
import { MalformedRequest } from '#util/malformed.ts'
import { parseJson } from '#util/parse-json.ts'
import type { Clock } from './clocks.ts'
import { type Entry, mergeEntries, propose, readEntry } from './core/rule.ts'
import { union, type Value } from './core/values.ts'
import type { RuleLookup } from './rules.ts'

const lateAfterMs = 1000
/** A change carries the whole entry, and must fit into a Kafka batch. */
const maxEntryKiB = 64

/** With `spansHosts`, the regions share no monotonic clock, so the delay of a change is unknown. */
export type Replica = Readonly<{ region: string; ruleOf: RuleLookup; clock: Clock; spansHosts?: boolean }>

/** The latest own change, the highest stamp, the latest change from each origin and the position in the change log. */
export type Cursor = { seq: number; stamp: string; applied: Record<string, number>; position: string | null }

/** `seq` is 0 and `key` is empty if the record has no valid one. */
export type Incoming = Readonly<{ origin: string; value: Buffer; json: unknown; seq: number; key: string }>

export function decodeRecord(record: Pick<Incoming, 'origin' | 'value'>): Incoming {
  const json = parseJson(String(record.value)) as Record<string, unknown> | null
  const { seq, key } = change.shape
  return { ...record, json, seq: seq.safeParse(json?.['seq']).data ?? 0, key: key.safeParse(json?.['key']).data ?? '' }
}

export class Transaction {
  readonly cursor: Cursor
  readonly changed = new Map<string, Entry>()
  readonly outbox: Change[] = []
  readonly mergeLog: { key: string; conflict?: Record<'local' | 'remote' | 'winner', string>; delayMs?: number }[] = []
  readonly unmerged: (Incoming & { reason: string })[] = []
  readonly #replica: Replica
  readonly #entries: Map<string, Entry>

  constructor(replica: Replica, cursor: Cursor, entries: Map<string, Entry>) {
    this.#replica = replica
    this.cursor = cursor
    this.#entries = entries
  }

  /** @throws without any effect, if the key's rule refuses the write */
  write(key: string, write: Write): { stamp: string; replaced: Value } {
    const { region, ruleOf, clock } = this.#replica
    const [rule, local] = [ruleOf(key), this.#entries.get(key)]
    if (!rule.writes.includes(write.type))
      throw new MalformedRequest(`the rule of ${key} does not support ${write.type}; use ${rule.writes.join(' or ')}`)
    const id = { origin: region, seq: this.cursor.seq + 1, stamp: clock.next(this.cursor.stamp) }
    const proposed = propose(rule, local, write, id)
    const entry = mergeEntries(rule, local, proposed)
    const isTooLong = write.type !== 'remove' && JSON.stringify(entry).length > maxEntryKiB * 1024
    if (isTooLong || !rule.schema.safeParse(entry.state).success)
      throw new MalformedRequest(
        `${key} would exceed ${maxEntryKiB} KiB or the range of safe integers; use another key`,
      )
    // The write follows the local value causally, so any other result contradicts that order.
    if (!isDeepStrictEqual(readEntry(rule, entry), readEntry(rule, proposed))) this.#logConflict(key, proposed, entry)
    this.#save(key, entry, id.stamp)
    this.cursor.seq = id.seq
    this.outbox.push({ ...id, key, entry, atMs: monotonicMs() })
    return { stamp: id.stamp, replaced: union(readEntry(rule, local)) }
  }

  /** Merges a change or sets it aside. Skips duplicates, and changes after a gap, which their origin will resend. */
  receive(record: Incoming): void {
    const { origin, seq, json } = record
    if (seq > 0) {
      if (seq !== (this.cursor.applied[origin] ?? 0) + 1) return
      this.cursor.applied[origin] = seq
    }
    try {
      this.#merge(change.parse(json))
    } catch (error) {
      const reason = error instanceof ZodError ? `the change is malformed (${firstIssue(error)})` : messageOf(error)
      this.unmerged.push({ ...record, reason })
    }
  }

  #merge({ key, stamp, atMs, entry: { version, state } }: Change): void {
    const [rule, local] = [this.#replica.ruleOf(key), this.#entries.get(key)]
    const remote = { version, state: rule.schema.parse(state) }
    const merged = mergeEntries(rule, local, remote)
    if (local && !covers(local.version, version) && !covers(version, local.version))
      this.#logConflict(key, remote, merged)
    this.#save(key, merged, stamp)
    const delayMs = monotonicMs() - atMs
    if (delayMs > lateAfterMs && !this.#replica.spansHosts) this.mergeLog.push({ key, delayMs })
  }

  #logConflict(key: string, remote: Entry, winner: Entry): void {
    const rule = this.#replica.ruleOf(key)
    const show = (entry?: Entry): string =>
      readEntry(rule, entry)
        .map((value) => `[${value.join(', ')}]`)
        .join(' and ')
    const conflict = { local: show(this.#entries.get(key)), remote: show(remote), winner: show(winner) }
    this.mergeLog.push({ key, conflict })
  }

  #save(key: string, entry: Entry, stamp: string): void {
    this.#entries.set(key, entry)
    this.changed.set(key, entry)
    if (stamp > this.cursor.stamp) this.cursor.stamp = stamp
  }
}
