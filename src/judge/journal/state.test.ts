import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import type { DrillRecord } from '#judge/measure/record.ts'
import { b } from '#test/fixtures/layouts.ts'
import { measure } from '#test/fixtures/measure.ts'
import { fixesOf } from '#report/content/fixes.ts'
import { moved } from '#test/fixtures/rules/parts.ts'
import { withStep } from '#test/fixtures/rules/records.ts'
import {
  arrived,
  compared,
  copied,
  database,
  dumped,
  keys,
  lost,
  replicated,
  stopped,
  store,
  uploads,
  usedByApp,
  worker,
} from '#test/fixtures/rules/state.ts'
import type { StateItem } from '#schema/record/app-state.ts'

const blockOf = (record: DrillRecord): unknown => parse(measure(record).state!.block)

test('if the stack has no way to transfer a part, the block can only accept', () =>
  assert.deepEqual(blockOf(compared([], [uploads])), { accept: { parts: ['app:/data/uploads'] } }))

test('the table begins with the losses, and says if a folder had too many files', () => {
  const items = [
    database,
    copied({ ...uploads, files: { ...arrived, total: 4, missing: 1, oldestLostMs: 3000 } }),
    { ...uploads, path: '/static', files: { ...arrived, arrived: 0 } },
    { ...uploads, path: '/mail', files: { ...lost, isPartial: true }, examples: { missing: '/mail/inbox' } },
    store('redis'),
  ]
  const { rows } = measure(usedByApp(compared([], items), 'redis')).state!
  assert.deepEqual(
    rows.map(({ location, state, transfer, evidence }) => [location, state, transfer, evidence].join(' | ')),
    [
      'redis | lost | None | app used it, and its successor starts empty',
      'app:/mail | lost | None | 3 of its newest 3 files stayed behind, such as ‹/mail/inbox›',
      'app:/static | unverified | None | nothing was lost in the drill, but nothing shows that new data would be transferred',
      'db | verified | Replicated continuously | it has every acknowledged write',
      'app:/data/uploads | verified | Copied every 10 s | 3 of 4 files arrived; changes after the last copy are lost',
    ],
  )
})

const missingSteps = [
  [replicated(database, { hasTakenOver: false }), 'lost: its replica was not promoted', 'promotes db-b'],
  [replicated(store('queue'), { hasTakenOver: false }), 'lost: its replica was not promoted', 'promotes queue-b'],
  [stopped(worker, { wasStarted: false }), 'lost: worker-b was never started', 'starts worker-b'],
  [stopped(database, { wasStarted: false }), 'lost: db-b was never started', 'starts db-b'],
  [
    dumped(store('queue'), { hasTakenOver: false }),
    'unverified: nothing shows that its dump was loaded',
    'loads the dump into queue-b',
  ],
] as const

for (const [item, finding, step] of missingSteps)
  test(`a plan without a step that ${step} gets that step as its only fix`, () => {
    const journal = measure(compared([], [item, keys], { isServing: false }))
    const { rows, block } = journal.state!
    assert.deepEqual(
      rows.map(({ state, evidence }) => `${state}: ${evidence}`),
      [finding],
    )
    assert.equal(block, '')
    assert.deepEqual(fixesOf(journal), [
      { text: `Add a step that ${step} to the recovery plan (recovery-plan.yaml), or correct the step that should.` },
    ])
  })

test('no block is suggested until the plan is complete', () =>
  assert.equal(blockOf(compared([], [replicated(database, { hasTakenOver: false }), uploads])), null))

test('a plan that has failed is not told to add the steps that it did not reach', () => {
  const record = withStep(moved(stopped(worker, { wasStarted: false })), 2, { action: 'failover', failed: 'exit 1' })
  assert.deepEqual(
    measure(record).state!.rows.flatMap(({ missingStep }) => missingStep ?? []),
    [],
  )
})

test('a successor that has stopped is not blamed on the plan', () => {
  const journal = measure(moved(stopped(worker, { wasStarted: true })))
  assert.equal(journal.state!.rows[0]!.evidence, 'it does not keep running after the move')
  assert.deepEqual(fixesOf(journal), [])
})

const takeoverOf = (item: StateItem) => measure(compared([], [item])).state!.takeover

test('the takeover of the database is stated only if it was observed', () => {
  assert.equal(takeoverOf(database), `db was promoted in region ${b}`)
  assert.equal(takeoverOf(dumped(database, { hasTakenOver: true })), `db was restored in region ${b}`)
  for (const takeover of [{ hasTakenOver: false }, {}]) {
    assert.equal(takeoverOf(replicated(database, takeover)), undefined)
    assert.equal(takeoverOf(dumped(database, takeover)), undefined)
  }
})
