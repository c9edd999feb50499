import assert from 'node:assert/strict'
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { HybridClock } from '#util/hybrid-clock.ts'
import { type Change, ChangeLog } from './changes.ts'

const version = (key: string, stamp: string): Change => ({
  key,
  versionId: `here-${stamp}`,
  stamp,
  md5: 'x',
  bytes: 10,
})

function fileOf(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'changes-'))
  context.after(() => rmSync(folder, { recursive: true }))
  return join(folder, 'changes.ndjson')
}

void test('a remote version is copied only if it is newer than all local versions and delete markers', (context) => {
  const changes = new ChangeLog(fileOf(context), () => 0)
  changes.add(version('info', '2'))
  changes.add({ ...version('info', '4'), md5: null })
  const wanted = ['1', '2', '3', '4', '5'].filter((stamp) => changes.isNewer({ key: 'info', stamp }))
  assert.deepEqual(wanted, ['5'])
  assert.ok(changes.isNewer({ key: 'other', stamp: '1' }))
})

void test('after a restart, a new stamp follows one from a clock that was ahead', (context) => {
  const file = fileOf(context)
  const ahead = new HybridClock(() => Date.now() + 3_600_000).next()
  new ChangeLog(file, () => 0).add(version('info', `${ahead}-Z`))
  const changes = new ChangeLog(file, () => 0)
  assert.ok(changes.isNewer({ key: 'info', stamp: changes.nextStamp('A') }))
})

void test('a corrupt line does not hide the others', (context) => {
  const file = fileOf(context)
  appendFileSync(file, 'corrupt\n')
  new ChangeLog(file, () => 0).add(version('one', '1'))
  assert.deepEqual(new ChangeLog(file, () => 0).liveKeys(''), ['one'])
})

void test('the log survives a crash in the middle of a line', (context) => {
  const file = fileOf(context)
  new ChangeLog(file, () => 0).add(version('one', '1'))
  appendFileSync(file, '{"key":"tw')
  new ChangeLog(file, () => 0).add(version('two', '2'))
  const changes = new ChangeLog(file, () => 0)
  assert.deepEqual(changes.from(0, 10), [version('one', '1'), version('two', '2')])
  assert.deepEqual(changes.totals, { versions: 2, bytes: 20 })
})

void test('the log survives a full disk in the middle of a line', (context) => {
  const file = fileOf(context)
  const changes = new ChangeLog(file, () => 0)
  changes.add(version('één', '1'))
  appendFileSync(file, '{"key":"tw')
  changes.add(version('two', '2'))
  assert.deepEqual(new ChangeLog(file, () => 0).from(0, 10), [version('één', '1'), version('two', '2')])
})

void test('replication lag is the age of the oldest missing change', (context) => {
  const clock = { ms: 1000 }
  const changes = new ChangeLog(fileOf(context), () => clock.ms)
  changes.add(version('one', '1'))
  clock.ms = 8000
  changes.add(version('two', '2'))
  clock.ms = 9000
  assert.deepEqual(
    [0, 1, 2].map((position) => changes.ageMs(position)),
    [8000, 1000, 0],
  )
})
