// Finds the rows that a user's commands change on a server that does not count changes, such as MySQL.
import { findIn, type TableSample } from '#schema/load/key-tables.ts'

interface ChangedTable {
  readonly store: string
  readonly name: string
  readonly changedRows: number
}

/** The rows of both readings are ordered from the newest to the oldest. */
function countChangedRows(before: TableSample, after: TableSample): number {
  const ids = Object.keys(before.rows)
  // In a large table, inserted rows displace the oldest ones from the reading.
  const lastKept = after.isPartial ? ids.findLastIndex((id) => id in after.rows) : -1
  const compared = lastKept < 0 ? ids : ids.slice(0, lastKept + 1)
  return compared.filter((id) => after.rows[id] !== before.rows[id]).length
}

/**
 * Compares the newest rows before and after each command. The readings delay the steps, because the next one may start
 * the app, so they are limited to the tables that the app writes.
 */
export class NewestRows {
  readonly changedTables: ChangedTable[] = []
  #tables: readonly TableSample[] = []
  readonly #read: (names: readonly string[]) => Promise<readonly TableSample[]>
  readonly #uncompared = new Set<string>()
  /** Set from the start of a command until the next reading. */
  #before: readonly TableSample[] | undefined

  /** @param read returns no table unless the app is stopped */
  constructor(read: (names: readonly string[]) => Promise<readonly TableSample[]>) {
    this.#read = read
  }

  follow(tables: readonly TableSample[]): void {
    this.#tables = tables
  }

  /** The tables that a command could have changed unnoticed. */
  get uncomparedTables(): readonly string[] {
    return this.#before === undefined ? [...this.#uncompared] : this.#tables.map(({ name }) => name)
  }

  /** Call this before each step, unless a command is still running. */
  async compare({ startsCommand }: Readonly<{ startsCommand: boolean }>): Promise<void> {
    if (this.#tables.length === 0 || (this.#before === undefined && !startsCommand)) return
    // After a failed reading, the tables count as not compared.
    const current = await this.#read(this.#tables.map(({ name }) => name)).catch(() => [])
    const earlier = this.#before
    this.#before = startsCommand ? current : undefined
    if (earlier === undefined) return
    for (const table of this.#tables) {
      const before = findIn(earlier, table)
      const after = findIn(current, table)
      // A restore replaces the tables with which the server was initialized.
      if (before === undefined || after === undefined || before.createdAt !== after.createdAt) {
        this.#uncompared.add(table.name)
        continue
      }
      const changedRows = countChangedRows(before, after)
      if (changedRows > 0) this.changedTables.push({ store: table.store, name: table.name, changedRows })
    }
  }
}
