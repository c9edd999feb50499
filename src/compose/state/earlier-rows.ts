// Finds the tables that lack rows after a restore or a team's recovery plan, even if they hold none of the drill's keys.
import { findIn, isUnchanged, keepStableValues, type TableSample, tableSamples } from '#schema/load/key-tables.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import type { Area, Region } from '#schema/topology/sites.ts'
import { waitUntil } from '#util/wait.ts'
import type { ComposeWorld } from '../health.ts'
import type { Succession } from './inventory.ts'
import { NewestRows } from './newest-rows.ts'

const timeoutMs = 180_000
/** An idle session of Postgres reports its changes to the statistics within 10 s (`PGSTAT_IDLE_INTERVAL`). */
const reportedWithinMs = 11_000
const intervalMs = 1000

export type DamagedTable = Pick<TableSample, 'store' | 'name'> &
  Pick<StateItem, 'mayHaveChanged' | 'changedRows' | 'brokenObject'>

/** Undefined if the table is missing or empty. */
function findRowsIn(samples: readonly TableSample[] | undefined, table: TableSample): TableSample['rows'] | undefined {
  const { rows = {} } = findIn(samples, table) ?? {}
  return Object.keys(rows).length === 0 ? undefined : rows
}

/**
 * Follows the first rows of each table. A value that was the same before the load and before the fault is in every backup
 * that was made between them, so no RPO allows its loss.
 *
 * The app may update such a row, but a server does not tell who has done so. The rows are therefore also read around
 * each series of the user's commands, and those that changed meanwhile are suspects.
 *
 * The other rows, such as those of the load, cannot be compared, because the RPO allows any of their earlier states. The
 * server's count of changes shows whether a command has touched them, provided that the app cannot be the cause: it
 * only adds rows to their table, or it is stopped. If the server has no such count, `NewestRows` takes its place.
 */
export class EarlierRows {
  readonly #world: ComposeWorld
  readonly #succession: Succession
  /** The site whose load client reads the rows. */
  #site: Area | Region | undefined
  #samples: readonly TableSample[] | undefined
  /** The rows as read before the current series of commands. For a table that was not read, the sample is used. */
  #beforeCommands: readonly TableSample[] | undefined = []
  /** The tables with rows or values that are not followed, as read before the fault. */
  #written: readonly (TableSample & Readonly<{ isAppendOnly: boolean }>)[] = []
  readonly #busyTables = new Set<string>()
  readonly #newestRows = new NewestRows((names) => this.#readNewestRows(names))
  /** The latest comparison of the newest rows, through which steps in parallel branches take turns. */
  #comparison = Promise.resolve()
  /** The tables that had all their followed rows after the latest command. */
  #intact: readonly TableSample[] = []
  /** Whether the app was stopped when the latest command began. */
  #isAppStopped: Promise<boolean> | undefined
  readonly #changedByCommands: DamagedTable[] = []
  #hasUnreadCommands = false
  #followsCommand = false
  #runningCommands = 0
  #begunCommands = 0

  constructor(world: ComposeWorld, succession: Succession) {
    this.#world = world
    this.#succession = succession
  }

  /** The tables of which only the first rows are followed. */
  get partialTables(): readonly string[] {
    return [...new Set(this.#samples?.filter(({ isPartial }) => isPartial).map(({ name }) => name))]
  }

  /** The tables in which a command's changes to the other rows cannot be told from those of the app. */
  get busyTables(): readonly string[] {
    return [...new Set([...this.#busyTables, ...this.#newestRows.uncomparedTables])]
  }

  /** The first call chooses the rows. A later one drops the rows that are gone, and the values that have changed. */
  async sample(area: Area): Promise<void> {
    this.#site = (await this.#succession.findStoreClient?.()) ?? area
    const current = await this.#call('samples')
    this.#written = current.flatMap((now) => {
      if (this.#samples === undefined) return []
      const earlier = findIn(this.#samples, now)
      const isAppendOnly = now.changes === (earlier?.changes ?? 0)
      const hasOtherRows = now.isPartial || Object.keys(now.rows).some((id) => now.rows[id] !== earlier?.rows[id])
      return hasOtherRows || (!isAppendOnly && now.changes !== undefined) ? { ...now, isAppendOnly } : []
    })
    const uncounted = this.#written.filter(({ changes }) => changes === undefined)
    this.#newestRows.follow(uncounted)
    this.#samples = (this.#samples ?? current).flatMap((sample) => {
      const now = findIn(current, sample)
      if (now === undefined) return []
      const kept = Object.entries(sample.rows).filter(([id]) => id in now.rows)
      const rows = Object.fromEntries(kept.map(([id, row]) => [id, keepStableValues(row, now.rows[id]!)]))
      const objects = sample.objects?.filter((object) => now.objects!.includes(object))
      return { ...sample, rows, objects, suspects: [] }
    })
  }

  /**
   * Reads the rows before and after each series of commands. The reading before it delays the step, so it is skipped
   * unless the stores have answered since the latest fault.
   */
  async watch({ fault, action, exec, http, manual, 'wait-for': awaited }: SingleStep): Promise<Disposable> {
    // A probe may be waiting for a script that has returned early.
    const isProbe = awaited !== undefined && awaited.event === undefined
    this.#followsCommand = (exec ?? http ?? manual) !== undefined || (isProbe && this.#followsCommand)
    if (fault !== undefined) {
      this.#beforeCommands ??= []
      this.#intact = []
    }
    if (action?.kind === 'failover' && this.#succession.failoverClient !== undefined) {
      this.#site = this.#succession.failoverClient
      void this.#readReplicas()
    }
    const startsCommand = this.#followsCommand
    if (this.#runningCommands === 0)
      this.#comparison = this.#comparison.then(() => this.#newestRows.compare({ startsCommand }))
    if (!startsCommand) {
      void this.#findSuspects()
      await this.#comparison
      return { [Symbol.dispose]: () => void this.#findSuspects() }
    }
    this.#begunCommands++
    this.#runningCommands++
    this.#hasUnreadCommands = true
    this.#isAppStopped = this.#succession.isAppStopped?.().catch(() => false)
    this.#beforeCommands ??= await this.#call('samples').catch(() => [])
    await this.#comparison
    return { [Symbol.dispose]: () => void this.#runningCommands-- }
  }

  async findLost(area: Area, signal: AbortSignal): Promise<readonly DamagedTable[]> {
    this.#site = (await this.#succession.findStoreClient?.()) ?? area
    // The app has run since these commands.
    if (this.#hasUnreadCommands) this.#markSuspects(await this.#call('samples'), false)
    let samples = this.#samples ?? []
    const poll = async (): Promise<readonly string[]> => {
      samples = await this.#call('lost', { samples })
      return samples.map(({ name }) => name)
    }
    await waitUntil(poll, reportedWithinMs, signal, () => {}, intervalMs)
    // The server does not count the rows of a TRUNCATE, with which an app may rebuild a table.
    const lost = samples.map((sample) => (findIn(this.#intact, sample) ? { ...sample, mayHaveChanged: true } : sample))
    return [...lost, ...this.#changedByCommands, ...this.#newestRows.changedTables]
  }

  /**
   * The app may have changed a row between the last sample and the fault. This reading keeps the commands from being
   * blamed for that, if it ends before the first of them.
   */
  async #readReplicas(): Promise<void> {
    const begun = this.#begunCommands
    // A server that will be restored from a backup is not running yet.
    const current = await this.#call('samples').catch(() => [])
    if (begun === this.#begunCommands && !this.#hasUnreadCommands) this.#beforeCommands = current
  }

  async #readNewestRows(names: readonly string[]): Promise<readonly TableSample[]> {
    return (await this.#succession.isAppStopped?.()) ? this.#call('samples', { newestOf: names }) : []
  }

  /** If the reading fails or a further command begins, a later reading covers these commands too. */
  async #findSuspects(): Promise<void> {
    if (!this.#hasUnreadCommands || this.#runningCommands > 0) return
    const begun = this.#begunCommands
    const current = await this.#call('samples').catch(() => undefined)
    const isAppStopped = (await this.#isAppStopped) ?? false
    if (current === undefined || begun !== this.#begunCommands || !this.#hasUnreadCommands) return
    this.#markSuspects(current, isAppStopped)
    this.#hasUnreadCommands = false
    this.#beforeCommands = undefined
  }

  /** A table without rows has no suspects, because a later command may restore it. */
  #markSuspects(current: readonly TableSample[], isAppStopped: boolean): void {
    this.#samples = this.#samples?.map((sample) => {
      // If this server has written nothing to the table, the app made any change just before the fault.
      const now = findIn(current, sample)
      if (isAppStopped && now?.inserted === 0 && now.changes === 0) return sample
      const before = findRowsIn(this.#beforeCommands, sample) ?? sample.rows
      const after = findRowsIn(current, sample) ?? before
      const changed = Object.entries(sample.rows)
        .filter(([id, row]) => isUnchanged(row, before[id]) && !isUnchanged(row, after[id]))
        .map(([id]) => id)
      return { ...sample, suspects: [...new Set([...sample.suspects!, ...changed])] }
    })
    this.#intact = current.filter((now) =>
      Object.keys(findIn(this.#samples, now)?.rows ?? {}).every((id) => id in now.rows),
    )
    for (const table of this.#written) {
      if (table.changes === undefined) continue
      if (!(table.isAppendOnly || isAppStopped)) {
        this.#busyTables.add(table.name)
        continue
      }
      const { changes = 0 } = findIn(current, table) ?? {}
      const before = findIn(this.#beforeCommands, table)?.changes
      // A promoted or restored server usually counts from zero, but a copy of a stopped one keeps its counts.
      if (changes === 0 || changes === (before ?? table.changes)) continue
      const changedRows = before !== undefined && before < changes ? changes - before : changes
      this.#changedByCommands.push({ store: table.store, name: table.name, changedRows })
    }
  }

  async #call(name: string, body: object = {}): Promise<readonly TableSample[]> {
    const call = { method: 'POST', path: `/tables/${name}`, body, reply: tableSamples, timeoutMs } as const
    return (await this.#world.gateway.control(`client.${this.#site}`, call)).samples
  }
}
