// An app on SQLite starts from a real backup, and is restored from its team's own backup after the loss of its region.
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { readdirSync, readFileSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { resultOf } from '#schema/journal/rules.ts'
import { openDiary, writeDiaryBackup } from '../../rigs/diary.ts'

/** They are in the rows, the names of the files, the pages and the app's log. */
const markedValues = Array.from({ length: 20 }, (_, index) => `Customer${String.fromCharCode(97 + index)}xq`)

void test("a real backup is restored and compared, and none of its text reaches the drill's folder", async (context) => {
  const app = openDiary(context)
  const backup = join(app.folder, 'production')
  writeDiaryBackup(backup, markedValues)
  const checksums = () => readdirSync(backup).map((name) => hash('sha256', readFileSync(join(backup, name))))
  const before = checksums()
  const plan = app.read('recovery-plan.yaml')
  const drill = (exitCode: number) =>
    app.firedrill(exitCode, 'run', 'region-loss', '--from-backup', 'production', '--case', 'at-rest')
  app.set('second-region', { pattern: 'backup', backups: '/backups', account: {} })

  assert.match(await drill(0), /not\s+compared\s+with\s+production/)
  const { state, backup: results } = app.latestJournal()
  const evidence = Object.fromEntries(state!.rows.map((row) => [row.location, `${row.state}: ${row.evidence}`]))
  assert.match(evidence['app:/data']!, /^verified: .* rows in 1 SQLite database$/)
  assert.match(evidence['app:/uploads']!, /^verified/)
  assert.equal(results!.real!.files, 2)

  app.write('recovery-plan.yaml', plan.replace('uploads keys', 'keys'))
  assert.match(await drill(1), /app:\/uploads is lost/)
  assert.deepEqual(checksums(), before)

  app.write('recovery-plan.yaml', plan)
  truncateSync(join(backup, 'files.tar.gz'), 200)
  assert.match(await drill(1), /unexpected end of file/)
  assert.equal(resultOf(app.latestJournal(), 'backup-works').status, 'fail')

  for (const file of app.listFiles().filter((path) => path.startsWith('drills/')))
    assert.doesNotMatch(app.read(file), /Customer.xq/i, file)
  assert.match(await app.firedrill(0, 'report', '--list'), /PASS .* kB.*\n.*FAIL .*\n.*FAIL /)
})
