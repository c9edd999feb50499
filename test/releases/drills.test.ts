// If a test here fails after a change to a schema, add a migration (contributing/stored-formats.md).
import assert from 'node:assert/strict'
import { readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { writeManifest } from '#evidence/drill-manifest.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { firedrillInProcess } from '../rigs/in-process.ts'
import { listArchives, raiseVersion, unpack, upgradeAdvice } from './frozen.ts'

const report = (...argv: readonly string[]) => firedrillInProcess('report', ...argv)
const storedJournal = (drill: string) => JSON.parse(readFileSync(join(drill, 'journal.json'), 'utf8')) as Journal

function editJournal(drill: string, keys: object): void {
  writeFileSync(join(drill, 'journal.json'), JSON.stringify({ ...storedJournal(drill), ...keys }))
}

/** The texts and numbers of a JSON value, as they appear in JSON. */
function valuesIn(value: unknown): readonly string[] {
  if (typeof value === 'number') return [String(value)]
  if (typeof value === 'string') return [JSON.stringify(value).slice(1, -1)]
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(valuesIn) : []
}

/** A migration translates these states of a part. */
const renamedValues = new Set(['needed', 'not-tested'])

async function assertOpensWhole(drill: string): Promise<void> {
  const stored = storedJournal(drill)
  for (const options of [[], ['--verbose']]) {
    const { exitCode, stdout, stderr } = await report(drill, ...options)
    assert.equal(exitCode, 0, stderr)
    assert.match(stdout, new RegExp(stored.verdict.toUpperCase()))
  }
  for (const name of ['report.html', 'report.md', 'junit.xml']) assert.ok(statSync(join(drill, name)).size > 0)
  const { stdout } = await report(drill, '--json')
  const dropped = [...new Set(valuesIn(stored))].filter((value) => !stdout.includes(value) && !renamedValues.has(value))
  assert.deepEqual(dropped, [])
}

async function recompute(drill: string): Promise<Journal> {
  const { stdout, stderr } = await report(drill, '--recompute', '--json')
  assert.notEqual(stdout, '', stderr)
  assert.doesNotMatch(stdout + stderr, /internal error|was changed after the drill/)
  return JSON.parse(stdout) as Journal
}

for (const archive of listArchives().filter((name) => !/-(watch|visit)$/.test(name)))
  test(`the drills of ${archive} open whole, are recomputed, and stay unchanged`, async () => {
    using frozen = unpack(archive)
    const contentsOf = (files: readonly string[]) => files.map((file) => readFileSync(file, 'utf8'))
    const files = frozen.find('**/*.{json,ndjson}')
    const before = contentsOf(files)
    assert.ok(frozen.drills.length > 0)
    for (const drill of frozen.drills) {
      await assertOpensWhole(drill)
      const [stored, recomputed] = [storedJournal(drill), await recompute(drill)]
      assert.ok([stored.verdict, 'unknown'].includes(recomputed.verdict), recomputed.verdict)
      assert.equal(recomputed.ackedWrites, stored.ackedWrites)
    }
    assert.deepEqual(contentsOf(files), before)
  })

describe('a drill of 3bbdf606', () => {
  test('cannot pass a rule whose evidence it lacks', async () => {
    using frozen = unpack('3bbdf606/experiments-baseline')
    const [drill] = frozen.drills as [string]
    const recomputed = await recompute(drill)
    assert.equal(resultOf(storedJournal(drill), 'service-recovery').status, 'pass')
    for (const id of ['service-recovery', 'pages-survive', 'parts-survive', 'error-pages']) {
      const { status, reason } = resultOf(recomputed, id)
      assert.deepEqual([id, status, reason.includes('did not record')], [id, 'unknown', true])
    }
    assert.deepEqual(recomputed.rto, storedJournal(drill).rto)
    assert.deepEqual(
      recomputed.incidents.map(({ id }) => id),
      ['outage', 'failback'],
    )
    const { exitCode, stderr } = await report(drill, '--recompute')
    assert.equal(exitCode, 1)
    assert.match(stderr, /service-recovery: the journal says pass, and it is now unknown/)
  })

  test('still fails a rule whose evidence it has', async () => {
    using frozen = unpack('3bbdf606/app-failover-advice')
    assert.equal(resultOf(await recompute(frozen.drills[0]!), 'app-recovery').status, 'fail')
  })

  test('keeps its own reports', async () => {
    using frozen = unpack('3bbdf606/map-drill')
    const page = join(frozen.drills[0]!, 'report.html')
    writeFileSync(page, 'the original')
    assert.equal((await report(frozen.drills[0]!)).exitCode, 0)
    assert.equal(readFileSync(page, 'utf8'), 'the original')
  })
})

test('a still older drill shows its own reports, unless it was edited', async () => {
  using frozen = unpack('3bbdf606/real-environment-unhealed')
  const [drill] = frozen.drills as [string]
  editJournal(drill, { rules: undefined })
  writeFileSync(join(drill, 'report.md'), '# The original report')
  const edited = await report(drill)
  assert.deepEqual([edited.exitCode, edited.stdout, edited.stderr.includes('damaged')], [3, '', true])

  await writeManifest(drill)
  const shown = await report(drill)
  assert.deepEqual([shown.exitCode, shown.stdout], [0, '# The original report\n'])
  const recomputed = await report(drill, '--recompute')
  assert.deepEqual([recomputed.exitCode, recomputed.stderr.includes('too old')], [3, true])
  rmSync(join(drill, 'report.md'))
  assert.match((await report(drill)).stderr, /has no reports/)
})

for (const archive of listArchives('real-environment-unhealed')) {
  test(`a truncated or edited drill of ${archive} is reported as damaged`, async () => {
    using frozen = unpack(archive)
    const [drill] = frozen.drills as [string]
    editJournal(drill, { verdict: 'pass' })
    const edited = await report(drill)
    assert.deepEqual([edited.exitCode, edited.stderr.includes('journal.json was changed')], [1, true])
    truncateSync(join(drill, 'record.json'), 500)
    const recomputed = await report(drill, '--recompute')
    assert.deepEqual([recomputed.exitCode, recomputed.stderr.includes('Restore the file')], [3, true])
    truncateSync(join(drill, 'journal.json'), 500)
    const truncated = await report(drill)
    assert.deepEqual([truncated.exitCode, truncated.stderr.includes('damaged')], [3, true])
  })
}

for (const name of ['journal.json', 'record.json', 'manifest.json'])
  test(`a ${name} of a newer release asks for an upgrade`, async () => {
    using frozen = unpack('9e5f012f/real-environment-unhealed')
    const [drill] = frozen.drills as [string]
    raiseVersion(join(drill, name))
    for (const options of [[], ['--recompute']]) {
      const { exitCode, stderr } = await report(drill, ...options)
      assert.equal(exitCode, 3)
      assert.match(stderr.replaceAll(/\s+/g, ' '), upgradeAdvice)
    }
  })
