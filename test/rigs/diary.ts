// The example app on SQLite, with its team's own backup.
import { execFileSync } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { TestContext } from 'node:test'
import { RealApp } from './real-app.ts'

export function openDiary(context: TestContext): RealApp {
  const app = new RealApp(context, 'diary')
  app.write('firedrill.yaml', app.read('topology.yaml'))
  return app
}

/** Writes the backup that production would have with these entries. */
export function writeDiaryBackup(folder: string, keys: readonly string[]): void {
  using files = mkdtempDisposableSync(join(tmpdir(), 'firedrill-diary-'))
  for (const path of [folder, join(files.path, 'uploads'), join(files.path, 'keys')]) mkdirSync(path)
  const signingKey = 'the key of production'
  writeFileSync(join(files.path, 'keys/signing'), signingKey)
  using database = new DatabaseSync(join(folder, 'diary.db'))
  database.exec('CREATE TABLE entries (key TEXT PRIMARY KEY, signature TEXT)')
  for (const key of keys) {
    const text = `The text of ${key}`
    writeFileSync(join(files.path, 'uploads', key), text)
    database
      .prepare('INSERT INTO entries VALUES (?, ?)')
      .run(key, createHmac('sha256', signingKey).update(text).digest('hex'))
  }
  execFileSync('tar', ['-C', files.path, '-czf', join(folder, 'files.tar.gz'), 'uploads', 'keys'])
}
