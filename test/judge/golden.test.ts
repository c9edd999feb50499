// Measures recorded real drills again and compares each result with its expected journal. See "Recorded drills" in
// contributing/test-rigs.md.
import '#cli/stacks.ts'
import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readdirSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { journalText } from '#record/drill-folder.ts'
import { renderTerminalSummary } from '#report/terminal/summary.ts'
import { reportDrill } from '#report/stored/past-drill.ts'
import { recomputeDrill } from '#run/recompute.ts'
import { checkFolder } from '../checker/check-record.ts'
import { unpackRecording } from '../fixtures/recordings.ts'
import { assertSameWithoutNames } from '../fixtures/without-names.ts'

const recordings = join(import.meta.dirname, '../golden')

for (const name of readdirSync(recordings))
  test(`the recorded drill ${name} gives its expected journal, and a report`, async (context) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-golden-'))
    unpackRecording(join(recordings, name), folder.path)
    const { journal } = await recomputeDrill(folder.path, '.')
    context.assert.fileSnapshot(journal, join(recordings, name, 'journal.json'), { serializers: [journalText] })
    await assertSameWithoutNames(folder.path, journal)

    writeFileSync(join(folder.path, 'journal.json'), journalText(journal))
    assert.deepEqual((await checkFolder(folder.path)).differences, [])
    const summary = renderTerminalSummary((await reportDrill(folder.path, '.')).journal, { report: '' })
    assert.match(summary, new RegExp(journal.verdict, 'i'))
  })
