// Finds the tables that lack rows after a restore or a team's recovery plan, even if they hold none of the drill's keys.
import { isUnchanged, keepStableValues, type TableSample, tableSamples } from '#schema/load/key-tables.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import type { Area, Region } from '#schema/topology/sites.ts'
import { waitUntil } from '#util/wait.ts'
import type { ComposeWorld } from '../health.ts'
import type { Succession } from './inventory.ts'

const timeoutMs = 180_000
/** An idle session of Postgres reports its changes to the statistics within 10 s (`PGSTAT_IDLE_INTERVAL`). */
const reportedWithinMs = 11_000
const intervalMs = 1000

export type DamagedTable = Pick<TableSample, 'store' | 'name'> & Pick<StateItem, 'mayHaveChanged' | 'changedRows'>

function findIn(samples: readonly TableSample[] | undefined, { store, table }: TableSample): TableSample | undefined {
  return samples?.find((other) => other.store === store && other.table === table)
}

const countRows = (sample: TableSample | undefined): number => Object.keys(sample?.rows ?? {}).length

/**
 * Follows the first rows of each table. A value that was the same before the load and before the fault is in every backup
 * that was made between them, so no RPO allows its loss.
 *
 * The app may update such a row, but a server does not tell who has done so. The rows are therefore also read around
 * each series of the user's commands, and those that changed meanwhile are suspects.
 *
 * The other rows, such as those of the load, cannot be compared, because the RPO allows any of their earlier states. If
 * the app only added rows to their table, the server's count of changes shows whether a command has touched them.
 */
export class EarlierRows {
  readonly #world: ComposeWorld
  readonly #succession: Succession
  /** The site whose load client reads the rows. */
  #site: Area | Region | undefined
  #samples: readonly TableSample[] | undefined
  /** The rows as read before the current series of commands. For a table that was not read, the sample is used. */
  #beforeCommands: readonly TableSample[] | undefined = []
  /** The tables with rows that are not followed, and in which the app updated and deleted none before the fault. */
  #appendOnly: readonly TableSample[] = []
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

  /** The first call chooses the rows. A later one drops the rows that are gone, and the values that have changed. */
  async sample(area: Area): Promise<void> {
    this.#site = (await this.#succession.findStoreClient?.()) ?? area
    const current = await this.#call('samples')
    this.#appendOnly = current.filter((now) => {
      const earlier = findIn(this.#samples, now)
      return now.changes === (earlier?.changes ?? 0) && (now.isPartial || countRows(now) > countRows(earlier))
    })
    this.#samples = (this.#samples ?? current).flatMap((sample) => {
      const now = findIn(current, sample)?.rows ?? {}
      const kept = Object.entries(sample.rows).filter(([id]) => id in now)
      const rows = Object.fromEntries(kept.map(([id, row]) => [id, keepStableValues(row, now[id]!)]))
      return kept.length === 0 ? [] : { ...sample, rows, suspects: [] }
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
    if (fault !== undefined) this.#beforeCommands ??= []
    if (action?.kind === 'failover') this.#site = this.#succession.failoverClient ?? this.#site
    if (!this.#followsCommand) {
      void this.#findSuspects()
      return { [Symbol.dispose]: () => void this.#findSuspects() }
    }
    this.#begunCommands++
    this.#runningCommands++
    this.#hasUnreadCommands = true
    this.#beforeCommands ??= await this.#call('samples').catch(() => [])
    return { [Symbol.dispose]: () => void this.#runningCommands-- }
  }

  async findLost(area: Area, signal: AbortSignal): Promise<readonly DamagedTable[]> {
    this.#site = (await this.#succession.findStoreClient?.()) ?? area
    if (this.#hasUnreadCommands) this.#markSuspects(await this.#call('samples'))
    let samples = this.#samples ?? []
    const poll = async (): Promise<readonly string[]> => {
      samples = await this.#call('lost', { samples })
      return samples.map(({ name }) => name)
    }
    await waitUntil(poll, reportedWithinMs, signal, () => {}, intervalMs)
    return [...samples, ...this.#changedByCommands]
  }

  /** If the reading fails or a further command begins, a later reading covers these commands too. */
  async #findSuspects(): Promise<void> {
    if (!this.#hasUnreadCommands || this.#runningCommands > 0) return
    const begun = this.#begunCommands
    const current = await this.#call('samples').catch(() => undefined)
    if (current === undefined || begun !== this.#begunCommands || !this.#hasUnreadCommands) return
    this.#markSuspects(current)
    this.#hasUnreadCommands = false
    this.#beforeCommands = undefined
  }

  /** A table without rows has no suspects, because a later command may restore it. */
  #markSuspects(current: readonly TableSample[]): void {
    this.#samples = this.#samples?.map((sample) => {
      const before = findIn(this.#beforeCommands, sample)?.rows ?? sample.rows
      const after = findIn(current, sample)?.rows ?? before
      const changed = Object.entries(sample.rows)
        .filter(([id, row]) => isUnchanged(row, before[id]) && !isUnchanged(row, after[id]))
        .map(([id]) => id)
      return { ...sample, suspects: [...new Set([...sample.suspects!, ...changed])] }
    })
    for (const table of this.#appendOnly) {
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
