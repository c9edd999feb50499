// Looks up writes on every path at one moment, and waits for those that are missing.
import { lostRegionsOf } from '#chaos/affected-regions.ts'
import { allowedLagMs } from '#judge/measure/workloads/read-paths.ts'
import { policy } from '#judge/policy.ts'
import type { Note } from '#extensions/progress.ts'
import { readableRegions } from '#extensions/registry.ts'
import type { ItemVersion } from '#schema/load/read-paths.ts'
import { formatCount } from '#schema/values.ts'
import { prefixesOf } from '#util/keys.ts'
import { waitUntil } from '#util/wait.ts'
import { searchTables } from '../requests/search-tables.ts'
import type { WriteSource } from './effect-monitor.ts'
import { type PathLog, textOf } from './path-log.ts'

const intervalMs = 1000

/** A write or an update that was acknowledged. */
export interface Expected {
  readonly version: ItemVersion
  readonly sentNs: bigint
  readonly precedesFault: boolean
  /** Set for an update: whether its item was created before the fault. */
  readonly itemPrecedesFault?: boolean
}

interface PathWork {
  readonly log: PathLog
  readonly expected: readonly Expected[]
}

interface SweepPlan {
  readonly work: readonly PathWork[]
  /** All writes and all updates, each in chronological order. */
  readonly writes: readonly Expected[]
  readonly updates: readonly Expected[]
}

export class Sweep {
  readonly #source: WriteSource
  readonly #plan: SweepPlan
  /** The versions that the next round looks up on each path. */
  readonly #due: Map<PathLog, readonly ItemVersion[]>
  /** The keys and the texts that a table keeps. */
  #stored: ReadonlySet<string> | undefined
  /** The keys of the updated items that are gone. */
  missingItems: readonly string[] = []

  constructor(source: WriteSource, plan: SweepPlan) {
    this.#source = source
    this.#plan = plan
    // The first round includes the keys that were failing, because they may work again.
    this.#due = new Map(plan.work.map(({ log, expected }) => [log, expected.map(({ version }) => version)]))
  }

  /** Undefined if the tables do not keep the texts of updates. */
  get storedUpdates(): readonly string[] | undefined {
    const { updates } = this.#plan
    const texts = updates.map(({ version }) => textOf(version))
    return this.#areKept(updates) ? texts.filter((text) => this.#stored!.has(text)) : undefined
  }

  /**
   * Waits until nothing is missing, or nothing has appeared for as long as a path may lag.
   * @returns the reason why the lookups may not be final, or null
   * @throws Interrupted
   */
  async run(note: Note): Promise<string | null> {
    const { signal, world } = this.#source
    const logs = this.#plan.work.map(({ log }) => log)
    const patienceMs = Math.max(...logs.map(({ evidence }) => allowedLagMs(evidence)))
    let fewest = Infinity
    let progressMs = performance.now()
    const poll = async (): Promise<readonly string[]> => {
      const remaining = await this.#lookUpDue()
      if (remaining < fewest) [fewest, progressMs] = [remaining, performance.now()]
      return remaining === 0 ? [] : [`waiting for ${formatCount(remaining, 'write')} to appear`]
    }
    const hasStalled = async (): Promise<boolean> => performance.now() - progressMs > patienceMs
    const unmet = await waitUntil(poll, patienceMs + policy.maxCatchUpMs, signal, note, intervalMs, hasStalled)
    for (const log of logs.filter((candidate) => this.#due.get(candidate)!.length > 0)) {
      if (typeof log.problem === 'string') return world.redact(log.problem)
      log.failure ??= log.problem ?? undefined
    }
    return unmet.length === 0 || (await hasStalled()) ? null : 'a path was still catching up'
  }

  /** Keeps later lookups from hiding what is missing now. A write that is in no table may still be queued. */
  abandonMissing(): void {
    for (const { log, expected } of this.#plan.work)
      for (const { version } of expected.filter((write) => !this.#isInNoTable(write)))
        if (log.lookupOf(version)?.count === 0) log.abandon(version)
  }

  /** Returns the number of arrivals that are still awaited. */
  async #lookUpDue(): Promise<number> {
    const { work, updates } = this.#plan
    for (const [log, due] of this.#due) this.#due.set(log, await log.lookUp(due, this.#source.signal))
    const isAnyMissing = work.some(({ log, expected }) => expected.some(({ version }) => !log.has(version)))
    if (isAnyMissing || updates.length > 0) await this.#searchTables()
    this.missingItems = (await this.#findMissingItems()).map(({ key }) => key)
    let remaining = this.#awaited(updates.filter((update) => this.#isInNoTable(update))).length
    for (const { log, expected } of work) {
      const unread = this.#due.get(log)!
      const missing = this.#awaited(expected, log).filter((version) => !log.has(version))
      remaining += unread.length || missing.length
      if (unread.length > 0 || missing.length === 0) continue
      // A read may have reached a process with the new value by chance, so all old values must be gone at once.
      const wereOld = this.#awaited(expected, log).filter(
        (version) => version.update && log.lookupOf(version)?.absentNs,
      )
      this.#due.set(log, [...new Set([...missing, ...wereOld])])
    }
    return remaining
  }

  /**
   * An app may acknowledge the update of an item that no longer exists. An update may also replace the item's key, so
   * the item is gone only if both texts are. If the tables do not keep those, the path `read` decides.
   */
  async #findMissingItems(): Promise<readonly ItemVersion[]> {
    const { work, writes, updates } = this.#plan
    const unstored = updates
      .map(({ version }) => version)
      .filter((version) => !this.#stored?.has(version.key) && !this.#stored?.has(textOf(version)))
    if (this.#areKept(writes) && this.#areKept(updates)) return unstored
    const logs = work.map(({ log }) => log)
    const isUnseen = (version: ItemVersion): boolean =>
      logs.every((log) => !log.path.showsUpdates || log.lookupOf(version)?.count === 0)
    return logs.find(({ path }) => path.name === 'read')?.findAbsentItems(unstored.filter(isUnseen)) ?? []
  }

  /** Leaves out the writes that the fault has lost, if the plan has an RPO for that. */
  #awaited(writes: readonly Expected[], log?: PathLog): readonly ItemVersion[] {
    const mayLoseWrites = (this.#source.load.runbook.objectives.rpo ?? 0) > 0
    const isGone = (write: Expected): boolean =>
      this.#isInNoTable(write) || log?.lookupOf(write.version)?.isFailing === true
    const hasLostItem = ({ version, itemPrecedesFault }: Expected): boolean =>
      itemPrecedesFault === true && this.missingItems.includes(version.key)
    const isForfeit = (write: Expected): boolean =>
      mayLoseWrites && ((write.precedesFault && isGone(write)) || hasLostItem(write))
    // The comparison of the tables waits for the rows of new items.
    const lacksRows = (write: Expected): boolean =>
      log?.path.name === 'read' && write.version.update === undefined && this.#isInNoTable(write)
    return writes.flatMap((write) => (isForfeit(write) || lacksRows(write) ? [] : write.version))
  }

  /** Whether the tables keep such writes. A queue or a pruned log has the newest ones, but not the first. */
  #areKept([first]: readonly Expected[]): boolean {
    return first !== undefined && this.#stored?.has(textOf(first.version)) === true
  }

  #isInNoTable({ version }: Expected): boolean {
    const alike = version.update === undefined ? this.#plan.writes : this.#plan.updates
    return this.#areKept(alike) && !this.#stored!.has(textOf(version))
  }

  async #searchTables(): Promise<void> {
    const { world, faults } = this.#source
    const [region] = await readableRegions(world, lostRegionsOf(world.topology, faults()))
    if (!world.topology.hasTables || region === undefined) return
    const prefixes = prefixesOf([...this.#plan.writes, ...this.#plan.updates].map(({ version }) => version.key))
    const reply = await searchTables(world, { prefixes, region, isPoll: this.#stored !== undefined })
    // Without the tables, the paths alone decide. The comparison of the tables reports the error.
    const tables = typeof reply === 'string' ? undefined : reply.tables.filter(({ expires }) => !expires)
    this.#stored = tables && new Set(tables.flatMap(({ rows }) => Object.keys(rows)))
  }
}
