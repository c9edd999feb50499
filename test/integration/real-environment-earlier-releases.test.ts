import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { readJournal } from '#report/stored/past-drill.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { listArchives, unpack } from '#test/releases/frozen.ts'
import { firedrillWith } from '#test/rigs/firedrill.ts'
import { startPostgresPair } from '#test/rigs/postgres-pair.ts'

void test('the killed watch of each release is finished, and its rows are removed', async () => {
  await using pair = await startPostgresPair()
  const countRows = async () => Number(await pair.sql('primary', 'SELECT count(*) FROM firedrill_set'))
  for (const archive of listArchives('real-environment-watch')) {
    using frozen = unpack(archive)
    const folder = dirname(frozen.find('drills/*/record.json')[0]!)
    const dump = readFileSync(join(frozen.path, 'database.sql'), 'utf8')
    await pair.run('printf %s "$1" | psql -q -v ON_ERROR_STOP=1 app', dump)
    const variables = { XDG_STATE_HOME: join(frozen.path, 'state') }
    const url = pair.url(['primary'])

    const kept = await firedrillWith(variables, 'cleanup', url, '--yes')
    assert.match(kept.stdout, /keep +run external-\w+: it is an unfinished watch/, kept.stderr)
    assert.ok((await countRows()) > 0)
    const { stdout, stderr } = await firedrillWith(variables, 'watch', url, '--finish', folder)
    const journal = await readJournal(folder).catch(() => assert.fail(stdout + stderr))
    assert.ok(journal.ackedWrites > 0, archive)
    assert.deepEqual([resultOf(journal, 'stores-read').status, journal.rpo['database']?.lostCount], ['pass', 0])
    assert.equal(await countRows(), 0, stdout + stderr)
    // firedrill keeps its empty tables while a standby runs.
    await pair.sql('primary', 'DROP TABLE firedrill_set, firedrill_items')
  }
})
