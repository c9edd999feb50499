// Lookup of stored drills, with warnings for skipped and modified ones.
import assert from 'node:assert/strict'
import { appendFile, cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { journalText } from '#record/drill-folder.ts'
import { writeManifest } from '#record/drill-manifest.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { allDrills, findDuplicateGroups, findGroup } from './find-drills.ts'

async function drillsFolder(context: TestContext): Promise<string> {
  const drills = await mkdtemp(join(tmpdir(), 'firedrill-find-'))
  context.after(() => rm(drills, { recursive: true }))
  for (const drill of ['one', 'two']) {
    await mkdir(join(drills, drill))
    await writeFile(join(drills, drill, 'journal.json'), journalText(measure({ ...goodRecord(), drill })))
    await writeManifest(join(drills, drill))
  }
  return drills
}

void test('copies and killed drills are skipped with a warning', async (context) => {
  const drills = await drillsFolder(context)
  await cp(join(drills, 'one'), join(drills, 'one-again'), { recursive: true })
  await mkdir(join(drills, 'killed'))
  await writeFile(join(drills, 'killed', 'ops.ndjson'), '')
  const warnings: string[] = []
  const all = await allDrills(drills, (line) => warnings.push(line))
  assert.deepEqual([...all.keys()], ['one', 'two'])
  assert.deepEqual(warnings, [
    'skipped: killed has no journal.json: it was killed or is still running',
    'skipped: one-again is a copy of one',
  ])
})

void test('a group contains each drill once and reports modified files', async (context) => {
  const drills = await drillsFolder(context)
  await appendFile(join(drills, 'two', 'journal.json'), '\n')
  const warnings: string[] = []
  const warn = (line: string): unknown => warnings.push(line)
  const all = await allDrills(drills, warn)
  const group = await findGroup(`A=one,two,one,${join(drills, 'two')}`, drills, all, warn)
  assert.deepEqual(
    group.drills.map(({ drill }) => drill),
    ['one', 'two'],
  )
  assert.equal(group.changed.length, 1)
  assert.match(group.changed[0] ?? '', /^two: journal\.json was changed after the drill: /)
  assert.deepEqual(warnings, [
    `skipped: ${join(drills, 'one')} is already in A`,
    `skipped: ${join(drills, 'two')} is already in A`,
  ])
})

void test('groups with the same drills are detected under different names', async (context) => {
  const drills = await drillsFolder(context)
  await cp(join(drills, 'one'), join(drills, 'one-again'), { recursive: true })
  const all = await allDrills(drills, () => {})
  const groupOf = (word: string): ReturnType<typeof findGroup> => findGroup(word, drills, all, () => {})
  const groups = await Promise.all(['two', 'one-again', 'one'].map(groupOf))
  assert.deepEqual(findDuplicateGroups(groups), ['one-again', 'one'])
  assert.equal(findDuplicateGroups(await Promise.all(['two', 'A=one,two', 'one'].map(groupOf))), null)
})

void test('a pattern with too many brace groups is rejected', async (context) => {
  const drills = await drillsFolder(context)
  const all = await allDrills(drills, () => {})
  assert.equal((await findGroup('{one,two}', drills, all, () => {})).drills.length, 2)
  await assert.rejects(
    findGroup('{a,b}'.repeat(20), drills, all, () => {}),
    /has too many brace groups\. Use at most 4/,
  )
})
