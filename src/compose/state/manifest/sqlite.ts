// Lists and checks the SQLite databases in a container's mounts. It works on copies, so the originals stay untouched.
import { appendFileSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync, SQLOutputValue } from 'node:sqlite'
import { setImmediate } from 'node:timers/promises'
import type { Contents } from '#databases/contents.ts'
import type { Target } from '#schema/topology/service.ts'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { isWithinPath } from '#util/paths.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import { volumeRoot } from '#world/running-world.ts'
import type { ComposeWorld } from '../../health.ts'
import { StoreManifest } from './store-manifest.ts'

export interface SqliteManifest {
  /** Absent if the database is damaged, or if only its integrity was checked. */
  readonly contents?: StoreManifest
  /** The first finding of SQLite's own check. It is untrusted. */
  readonly damage?: string | undefined
  /** Whether a write-ahead log with contents is beside it. */
  readonly hasLog: boolean
}

export interface SqliteScope {
  readonly world: ComposeWorld
  readonly scratch: string
  readonly signal: AbortSignal
}

/** The endings of the files that belong to a database. It rebuilds the last one. */
export const companionSuffixes = ['-wal', '-journal', '-shm']
const copiedSuffixes = ['', '-wal', '-journal']
const sizeDigits = 20
/** Prints each file after its size. A missing one is empty. */
const printFiles = `for file; do
  size=$(stat -Lc %s "$file" 2>/dev/null) || size=0
  printf %0${sizeDigits}d "$size"
  [ "$size" = 0 ] || head -c "$size" "$file"
done`
/** SQLITE_CORRUPT and SQLITE_NOTADB. Other errors, such as a collation that only the app has, prove no damage. */
const damageCodes = new Set([11, 26])
const rowsPerTurn = 10_000

/** Returns a function that receives the output of `printFiles`, and writes each file to the next of these paths. */
function receiveFiles(destinations: readonly string[]): (bytes: Buffer) => void {
  let index = -1
  let header = ''
  let remaining = 0
  return (bytes) => {
    for (let at = 0; at < bytes.length;) {
      const piece = bytes.subarray(at, at + (remaining || sizeDigits - header.length))
      at += piece.length
      if (remaining > 0) {
        appendFileSync(destinations[index]!, piece)
        remaining -= piece.length
        continue
      }
      header += piece.toString('latin1')
      if (header.length < sizeDigits) continue
      index += 1
      remaining = Number(header)
      header = ''
    }
  }
}

function findDamage(database: DatabaseSync): string | undefined {
  try {
    const finding = String(database.prepare('PRAGMA integrity_check(1)').get()!['integrity_check'])
    return finding === 'ok' ? undefined : lastLines(finding, 1)
  } catch (error) {
    const { errcode = 0 } = error as { errcode?: number }
    return damageCodes.has(errcode % 256) ? messageOf(error) : undefined
  }
}

function formatValue(value: SQLOutputValue): string {
  if (value instanceof Uint8Array) return `x${Buffer.from(value).toString('hex')}`
  return typeof value === 'string' ? JSON.stringify(value) : `${typeof value} ${value}`
}

async function listRows(database: DatabaseSync, name: string, contents: Contents): Promise<void> {
  contents.beginTable({ id: name, name, unit: 'row' })
  const select = database.prepare(`SELECT * FROM "${name.replaceAll('"', '""')}" NOT INDEXED`)
  select.setReadBigInts(true)
  let count = 0
  for (const row of select.iterate()) {
    const bytes = Buffer.from(Object.values(row).map(formatValue).join())
    contents.addRow(bytes, 0, bytes.length)
    count += 1
    if (count % rowsPerTurn === 0) await setImmediate()
  }
}

async function listContents(database: DatabaseSync, contents: Contents): Promise<void> {
  const schema = database.prepare(`SELECT * FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'`).all()
  for (const { type, name, tbl_name: table, rootpage, sql } of schema) {
    // A virtual table has no pages. Its rows are in ordinary tables.
    const isStored = type === 'table' && rootpage !== 0
    const tableId = isStored || type === 'index' ? String(table) : undefined
    const label = `${type === 'table' ? 'definition of' : String(type)} ${String(name)}`
    contents.define({ id: label, label, name: String(table), tableId }, String(sql))
    if (isStored) await listRows(database, String(name), contents)
  }
  // Many apps keep the version of their schema there, and the command `.dump` leaves it out.
  const version = String(database.prepare('PRAGMA user_version').get()!['user_version'])
  contents.define({ id: 'user_version', label: 'setting user_version', name: 'user_version' }, version)
}

async function readCopy(file: string, scratch: string, { withRows }: Readonly<{ withRows: boolean }>) {
  const { DatabaseSync } = await import('node:sqlite')
  const hasLog = statSync(`${file}-wal`, { throwIfNoEntry: false }) !== undefined
  using database = new DatabaseSync(file)
  const damage = findDamage(database)
  if (damage !== undefined || !withRows) return { damage, hasLog }
  const contents = new StoreManifest(scratch)
  await listContents(database, contents)
  return { contents, hasLog }
}

/**
 * Returns a manifest for each of these paths that is in a mount, and is not empty. No process may be writing there.
 * @throws EnvironmentError
 */
export async function readSqliteDatabases(
  { world, scratch, signal }: SqliteScope,
  container: Target,
  paths: readonly string[],
  options: Readonly<{ withRows: boolean }>,
): Promise<ReadonlyMap<string, SqliteManifest>> {
  const manifests = new Map<string, SqliteManifest>()
  if (paths.length === 0) return manifests
  const allMounts = (await world.storageOf(container)).mounts.map(({ path }) => path)
  const mounts = allMounts
    .filter((mount) => paths.some((path) => isWithinPath(mount, path)))
    .toSorted((left, right) => right.length - left.length)
  const mounted = paths.filter((path) => mounts.some((mount) => isWithinPath(mount, path)))
  if (mounted.length === 0) return manifests
  const folder = mkdtempSync(join(scratch, 'sqlite-'))
  const withSuffixes = (file: string): readonly string[] => copiedSuffixes.map((suffix) => file + suffix)
  const sources = mounted.map((path) => volumeRoot(mounts.findIndex((mount) => isWithinPath(mount, path))) + path)
  const copies = mounted.map((_path, index) => join(folder, `${index}`))
  try {
    const argv = ['sh', '-ec', printFiles, 'sh', ...sources.flatMap(withSuffixes)]
    const request = { onOutput: receiveFiles(copies.flatMap(withSuffixes)), signal }
    const { exitCode, stderr } = await world.execInVolumes(container, mounts, argv, request)
    if (exitCode !== 0) throw new Error(lastLines(stderr, 1))
    for (const [index, copy] of copies.entries())
      if (statSync(copy, { throwIfNoEntry: false }))
        manifests.set(mounted[index]!, await readCopy(copy, scratch, options))
    return manifests
  } catch (error) {
    throwIfInterrupted(signal)
    const reason = world.redact(messageOf(error))
    throw new EnvironmentError(`cannot read an SQLite database of ${container.service}: ${reason}`, { cause: error })
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
