// The container's commands run on this machine, in a folder that stands for its volume.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { after, test } from 'node:test'
import { listDifferences } from '#test/rigs/manifests.ts'
import { volumeRoot } from '#world/running-world.ts'
import type { ComposeWorld } from '../../health.ts'
import { readSqliteDatabases } from './sqlite.ts'

const volume = mkdtempDisposableSync(join(tmpdir(), 'firedrill-sqlite-'))
after(() => volume.remove())
const pathOf = (name: string): string => join(volume.path, name)

const world = {
  redact: String,
  storageOf: async () => ({ mounts: [{ path: volume.path }] }),
  async execInVolumes(_target, _mounts, [program, ...words], { onOutput }) {
    const output = execFileSync(
      program!,
      words.map((word) => word.replace(volumeRoot(0), '')),
    )
    // Docker's pieces end anywhere.
    for (let at = 0; at < output.length; at += 4099) onOutput(output.subarray(at, at + 4099))
    return { exitCode: 0, stderr: '' }
  },
} as Partial<Pick<ComposeWorld, 'execInVolumes'>> as ComposeWorld

async function read(...names: readonly string[]) {
  const scope = { world, scratch: volume.path, signal: new AbortController().signal }
  const manifests = await readSqliteDatabases(scope, { site: null, service: 'app' }, names.map(pathOf), {
    withRows: true,
  })
  return names.map((name) => manifests.get(pathOf(name))!)
}

function create(name: string): DatabaseSync {
  const database = new DatabaseSync(pathOf(name))
  database.exec(`PRAGMA journal_mode = WAL; PRAGMA user_version = 7;
    CREATE TABLE "no""tes" (id INTEGER PRIMARY KEY, body, UNIQUE (body)); CREATE INDEX newest ON "no""tes" (id DESC);
    CREATE VIRTUAL TABLE search USING fts5 (body); INSERT INTO search VALUES ('cake');
    INSERT INTO "no""tes" (body) VALUES ('🎂'), (x'00ff'), (9007199254740993), (NULL);
    PRAGMA wal_checkpoint(TRUNCATE); INSERT INTO "no""tes" (body) VALUES ('only in the log')`)
  return database
}

test('a logical backup is equal, and a copy without the write-ahead log lacks its rows', async () => {
  using database = create('live.db')
  database.exec(`VACUUM INTO '${pathOf('backup.db')}'`)
  copyFileSync(pathOf('live.db'), pathOf('copy.db'))
  const [live, backup, copy, missing] = await read('live.db', 'backup.db', 'copy.db', 'missing.db')
  assert.deepEqual([live!.hasLog, backup!.hasLog, missing], [true, false, undefined])
  assert.deepEqual(await listDifferences(live!.contents!, backup!.contents!), [])
  assert.deepEqual(await listDifferences(live!.contents!, copy!.contents!), ['no"tes: 5 -1 +0 = 4'])
})

test('a changed type, a lost index and a lost version are differences', async () => {
  create('before.db').close()
  using database = create('after.db')
  database.exec(
    `UPDATE "no""tes" SET body = '9007199254740993' WHERE id = 3; DROP INDEX newest; PRAGMA user_version = 0`,
  )
  const [before, later] = await read('before.db', 'after.db')
  assert.deepEqual(await listDifferences(before!.contents!, later!.contents!), [
    'no"tes: 5 -1 +1 = 5',
    'no"tes: index newest missing',
    'user_version: setting user_version changed',
  ])
})

test('a torn or truncated file is damaged', async () => {
  create('whole.db').close()
  const bytes = readFileSync(pathOf('whole.db'))
  writeFileSync(pathOf('short.db'), bytes.subarray(0, 8192))
  writeFileSync(pathOf('torn.db'), Buffer.from(bytes).fill(0, 8192, 12_288))
  writeFileSync(pathOf('other.db'), 'gzip: stdin: not in gzip format'.repeat(99))
  const [whole, ...others] = await read('whole.db', 'short.db', 'torn.db', 'other.db')
  assert.equal(whole!.damage, undefined)
  for (const { damage, contents } of others) assert.deepEqual([typeof damage, contents], ['string', undefined])
})
