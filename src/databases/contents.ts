// The interface through which a database lists everything that a server has stored, for a manifest.
import { randomUUID } from 'node:crypto'
import type { ComparedTable } from '#schema/record/manifests.ts'
import type { DatabaseUrl } from '#schema/topology/database-url.ts'

/**
 * Reports each row and definition of every database, in any order. It must write nothing, because the server may be a
 * replica. @throws EnvironmentError if the server fails, or would hide anything from the URL's account
 */
export type ListContents = (server: ListedServer, contents: Contents) => Promise<void>

/** Receives a line without its line feed. It is a range of a buffer, because a copy would cost more than its digest. */
export type OnLine = (bytes: Buffer, start: number, end: number) => void

export interface ServerProgram {
  readonly argv: readonly string[]
  readonly variables: Readonly<Record<string, string>>
}

/** The container of a server, in which its own client programs run. */
export interface ListedServer {
  readonly url: DatabaseUrl
  /** @throws EnvironmentError with the program's error output if it fails */
  readonly stream: (program: ServerProgram, onLine: OnLine) => Promise<void>
  /** Forwards a port of 127.0.0.1 to the server during the work. */
  readonly withPort: (work: (port: number) => Promise<void>) => Promise<void>
}

export interface StoredTable {
  /** Unique on the server. */
  readonly id: string
  /** The name by which `accept.tables` lists it. */
  readonly name: string
  readonly unit: ComparedTable['unit']
  /** Set if a restore computes the rows again. They are then compared only with those of the same origin. */
  readonly origin?: string | undefined
}

export interface Definition {
  /** Unique on the server. A definition may be reported in several parts, whose order does not matter. */
  readonly id: string
  /** Completes "the …", as in `procedure delete_note`. */
  readonly label: string
  /** The name by which `accept.tables` lists it. */
  readonly name: string
  /** The ID of the table to which it belongs. */
  readonly tableId?: string | undefined
  /** The ID of another definition, whose absence already explains that of this one. */
  readonly parentId?: string
}

export interface Contents {
  /** If set, the listing may omit all rows of a table but one. */
  readonly needsOneRow?: boolean
  /** The rows or keys that follow belong to this table. It may be begun again, as for each of its partitions. */
  beginTable(table: StoredTable): void
  readonly addRow: OnLine
  /** Adding a key again has no effect. @param expiresMs on the server's clock, or Infinity */
  addKey(text: string, expiresMs: number): void
  /** @param text null if the definition is particular to this server, so that it is equal to any other or to none */
  define(definition: Definition, text: string | null): void
  /** A sequence has fallen behind if a later manifest has a lower `position`. */
  addSequence(sequence: Definition, position: bigint): void
  /** Reports the server's wall clock, at least before and after the listing. */
  addTime(nowMs: number): void
  /** Reports when the server last ran a scheduled job of its own. */
  addJobRun(atMs: number): void
}

/** Returns the lines of an output that does not grow with the number of rows. */
export async function readLines(
  { stream }: Pick<ListedServer, 'stream'>,
  program: ServerProgram,
): Promise<readonly string[]> {
  const lines: string[] = []
  await stream(program, (bytes, start, end) => lines.push(bytes.toString('utf8', start, end)))
  return lines
}

/** Begins each line that is a heading and not a row. It is random, so that no row can imitate it. */
export const headingMark = `#${randomUUID()}`

/** Divides an output into sections. @param onHeading receives the text after the mark, and returns the section's reader */
export function bySection(onHeading: (text: string) => OnLine | undefined): OnLine {
  const firstByte = headingMark.charCodeAt(0)
  let onLine: OnLine | undefined
  return (bytes, start, end) => {
    const textStart = start + headingMark.length
    const isHeading = bytes[start] === firstByte && bytes.toString('latin1', start, textStart) === headingMark
    if (isHeading) onLine = onHeading(bytes.toString('utf8', textStart, end))
    else onLine?.(bytes, start, end)
  }
}
