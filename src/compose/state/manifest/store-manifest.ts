// Reduces the contents of a server to digests. Its size in memory depends on the schema, but not on the rows.
import { hash } from 'node:crypto'
import type { Contents, Definition, OnLine, StoredTable } from '#databases/contents.ts'
import { type Extent, NumberFile } from './number-file.ts'
import { digestRow } from './row-digest.ts'

export interface TableDigest extends StoredTable {
  count: number
  /** The sum of the rows' digests modulo `digestRange`, which does not depend on their order. */
  sum: number
  /** The table's parts of the manifest's file. A row has its digest there, and a key also its time of expiry. */
  readonly extents: Extent[]
}

export interface DefinitionDigest extends Definition {
  /** The digest of each part. It is null for one that is particular to the server. */
  readonly parts: (string | null)[]
}

const digestRange = 2 ** 53

export class StoreManifest implements Contents {
  readonly tables = new Map<string, TableDigest>()
  readonly definitions = new Map<string, DefinitionDigest>()
  readonly sequences = new Map<string, Definition & { readonly position: bigint }>()
  readonly file: NumberFile
  readonly needsOneRow: boolean
  /** These times are on the server's wall clock. */
  startMs = Infinity
  endMs = -Infinity
  lastJobMs = -Infinity
  #table: TableDigest | undefined
  #extent = { start: 0, end: 0 }

  constructor(scratch: string, { needsOneRow = false } = {}) {
    this.needsOneRow = needsOneRow
    this.file = new NumberFile(scratch)
  }

  beginTable(table: StoredTable): void {
    this.#table = this.tables.get(table.id) ?? { ...table, count: 0, sum: 0, extents: [] }
    this.#extent = { start: this.file.length, end: this.file.length }
    this.#table.extents.push(this.#extent)
    this.tables.set(table.id, this.#table)
  }

  readonly addRow: OnLine = (bytes, start, end) => {
    const table = this.#table
    if (table === undefined) throw new Error('a row was listed before its table')
    const digest = digestRow(bytes, start, end)
    // Subtract first, because a larger sum would be rounded.
    const wrapped = table.sum - digestRange + digest
    table.sum = wrapped < 0 ? wrapped + digestRange : wrapped
    table.count += 1
    this.#spill(digest)
  }

  addKey(text: string, expiresMs: number): void {
    const bytes = Buffer.from(text)
    this.addRow(bytes, 0, bytes.length)
    this.#spill(expiresMs)
  }

  define(definition: Definition, text: string | null): void {
    const known = this.definitions.get(definition.id) ?? { ...definition, parts: [] }
    known.parts.push(text === null ? null : hash('sha256', text, 'base64'))
    this.definitions.set(definition.id, known)
  }

  addSequence(sequence: Definition, position: bigint): void {
    this.sequences.set(sequence.id, { ...sequence, position })
  }

  addTime(nowMs: number): void {
    this.startMs = Math.min(this.startMs, nowMs)
    this.endMs = Math.max(this.endMs, nowMs)
  }

  addJobRun(atMs: number): void {
    this.lastJobMs = Math.max(this.lastJobMs, atMs)
  }

  #spill(value: number): void {
    this.file.append(value)
    this.#extent.end += 1
  }
}
