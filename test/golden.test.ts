// Measures recorded real drills again and compares each result with its expected journal. See "Recorded drills" in
// HACKING.md.
import '#cli/stacks.ts'
import assert from 'node:assert/strict'
import { cpSync, globSync, mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { journalText } from '#harness/record/drill-folder.ts'
import { renderTerminalSummary } from '#harness/report/summary.ts'
import { reportDrill } from '#harness/report/past-drill.ts'
import { recomputeDrill } from '#harness/drill/recompute.ts'
import { checkFolder } from './checker/check-record.ts'

const recordings = join(import.meta.dirname, 'golden')

function unpack(name: string, folder: string): void {
  cpSync(join(recordings, name), folder, { recursive: true })
  for (const archive of globSync(join(folder, '**/*.gz')))
    writeFileSync(archive.slice(0, -'.gz'.length), gunzipSync(readFileSync(archive)))
}

for (const name of readdirSync(recordings))
  test(`the recorded drill ${name} gives its expected journal, and a report`, async (context) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-golden-'))
    unpack(name, folder.path)
    const { journal } = await recomputeDrill(folder.path, '.')
    context.assert.fileSnapshot(journal, join(recordings, name, 'journal.json'), { serializers: [journalText] })

    writeFileSync(join(folder.path, 'journal.json'), journalText(journal))
    assert.deepEqual((await checkFolder(folder.path)).differences, [])
    const summary = renderTerminalSummary((await reportDrill(folder.path, '.')).journal, { report: '' })
    assert.match(summary, new RegExp(journal.verdict, 'i'))
  })
