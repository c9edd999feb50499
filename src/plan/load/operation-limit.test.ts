import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'
import { describeExcessLoad, openEndedLimitMs, operationLimit } from './operation-limit.ts'

const runbookOf = (rate: string, hold: string): string =>
  `title: Long\nload: { rate: ${rate} }\nmethod:\n  - hold: ${hold}\n`

test('a load is refused only above the limit', () => {
  const lengthMs = 1000 * operationLimit()
  assert.equal(describeExcessLoad({ rate: 1 }, lengthMs, 'Lower it'), null)
  assert.match(
    describeExcessLoad({ rate: 1 }, lengthMs + 1000, 'Lower it')!,
    /limits a drill to [\d,]+\. Lower it, or raise/,
  )
})

test('a drill without a planned length ends well within the limit', () => {
  for (const load of [{ rate: 20 }, { rate: 2000 }, { rate: 20, ramp: { from: 2000, over: 3_600_000 } }])
    assert.equal(describeExcessLoad(load, 2 * openEndedLimitMs(load), 'Lower it'), null)
})

test('validate and a dry run refuse a runbook with too many operations, and accept a long one', async (context) => {
  const folder = writeProject(context, {
    'huge.yaml': runbookOf('2000/s', '20h'),
    'long.yaml': runbookOf('20/s', '10h'),
  })
  for (const command of [['validate'], ['run', '--dry-run']]) {
    const { exitCode, stdout, stderr } = await firedrillInProcess(...command, join(folder, 'huge.yaml'))
    assert.equal(exitCode, 3)
    assert.match(stdout + stderr, /144,000,000 operations.* Lower load\.rate, or shorten the drill/)
  }
  assert.equal((await firedrillInProcess('validate', join(folder, 'long.yaml'))).exitCode, 0)
})
