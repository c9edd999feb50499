// Soak results can be recomputed from the stored files, and modified files are reported.
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { measure } from '#test/fixtures/measure.ts'
import { writeRecord } from '#record/drill-folder.ts'
import { writeManifest } from '#record/drill-manifest.ts'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import { withSecondDataSet } from '#test/fixtures/data-sets.ts'
import { recomputeSoak, saveSoak } from './soak-folder.ts'

const generated = { file: 'soak.yaml', text: 'title: drawn\n' }

/** Creates the folder of a drill with a second data set. */
async function drillFolder(context: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'soak-'))
  context.after(() => rm(folder, { recursive: true }))
  const record = withSecondDataSet(goodRecord(), goodRecord())
  await writeRecord(folder, record, measure(record))
  await writeManifest(folder)
  return folder
}

void test('recomputing gives the same results, accepts another SLO, and reports no changed files', async (context) => {
  const folder = await drillFolder(context)
  const soak = await saveSoak(folder, generated, 0.99)
  assert.deepEqual(Object.keys(soak.dataSets), ['orders', 'stock'])
  assert.deepEqual(await recomputeSoak(folder), { soak, changed: [] })
  const other = await recomputeSoak(folder, 0.9)
  assert.deepEqual([other.soak.slo, other.changed], [0.9, []])
})

void test('a modified file is reported, and a corrupt one is an error', async (context) => {
  const folder = await drillFolder(context)
  await saveSoak(folder, generated, 0.99)
  const change = async (file: string, pattern: RegExp, to: string): Promise<void> =>
    writeFile(join(folder, file), (await readFile(join(folder, file), 'utf8')).replace(pattern, to))
  const changed = async (): Promise<string> => (await recomputeSoak(folder)).changed.join('\n')
  await change('soak.json', /"failures": \d+/, '"failures": 99')
  assert.match(await changed(), /^soak\.json does not match the journal/)
  await change('journal.json', /"seed": \d+/, '"seed": 4711')
  assert.match(await changed(), /: journal\.json was changed/)
  await writeFile(join(folder, 'soak.json'), '{')
  await assert.rejects(changed, /soak\.json is not JSON/)
})
