// A soak's figures come out of its files again, and a file that was changed is named.
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { figuresOf } from '#measure/data-sets.ts'
import { measure } from '#measure/measure.ts'
import { writeRecord } from '#measure/record/drill-folder.ts'
import { writeManifest } from '#measure/record/drill-manifest.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { keepSoak, recomputeSoak } from './soak-folder.ts'

const drawn = { file: 'soak.yaml', text: 'title: drawn\n' }

/** Of a drill with a further data set. */
async function drillFolder(context: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'soak-'))
  context.after(() => rm(folder, { recursive: true }))
  const stock = goodRecord()
  const records = { stock, '.': { ...stock, dataSets: { stock: figuresOf(measure(stock)) } } }
  for (const [name, record] of Object.entries(records)) {
    await mkdir(join(folder, name), { recursive: true })
    await writeRecord(join(folder, name), record, measure(record))
    await writeManifest(join(folder, name))
  }
  return folder
}

void test("the same figures come out again, with the soak's SLO or another, and the manifest holds", async (context) => {
  const folder = await drillFolder(context)
  const soak = await keepSoak(folder, drawn, 0.99)
  assert.deepEqual(Object.keys(soak.dataSets), ['orders', 'stock'])
  assert.deepEqual(await recomputeSoak(folder), { soak, changed: [] })
  const other = await recomputeSoak(folder, 0.9)
  assert.deepEqual([other.soak.slo, other.changed], [0.9, []])
})

void test('a changed file is named, and one that is broken or gone is refused in a line', async (context) => {
  const folder = await drillFolder(context)
  await keepSoak(folder, drawn, 0.99)
  const change = async (file: string, what: RegExp, to: string): Promise<void> =>
    writeFile(join(folder, file), (await readFile(join(folder, file), 'utf8')).replace(what, to))
  const changed = async (): Promise<string> => (await recomputeSoak(folder)).changed.join('\n')
  await change('soak.json', /"failures": \d+/, '"failures": 99')
  assert.match(await changed(), /^soak\.json is not what the journal gives/)
  await change('stock/journal.json', /"seed": \d+/, '"seed": 4711')
  assert.match(await changed(), /^stock: journal\.json was changed/)
  await writeFile(join(folder, 'soak.json'), '{')
  await assert.rejects(changed, /soak\.json: expected JSON/)
  await rm(join(folder, 'stock'), { recursive: true })
  await assert.rejects(changed, /expected the folder of data set stock/)
})
