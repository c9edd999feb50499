import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { failoverFrom } from '#test/fixtures/core-states.ts'
import { FailoverFixture } from '#test/fixtures/failing-over.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'

/** The regions that controller b promotes, if b has promised at 0/2000. */
function promoted(lsnOfC: string, to: Region | null = null): readonly Region[] {
  const run = new FailoverFixture({ region: b }, { ...failoverFrom(a), to })
  run.promise(b, '0/2000')
  run.promise(c, lsnOfC)
  return run.commandedRegions('promote')
}

test("a tie goes to the requested target, and otherwise to the controller's own region", () => {
  assert.deepEqual(promoted('0/2000', c), [c])
  assert.deepEqual(promoted('0/2000'), [b])
})

test('a node with less WAL is never preferred', () => {
  assert.deepEqual(promoted('0/2080'), [c])
  assert.deepEqual(promoted('0/1000', c), [b])
})
