import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { checkEveryDrill } from '#test/checker/every-drill.ts'

void test('the independent checker reproduces the metrics of every drill in this test run', async (context) => {
  const since = process.env['FIREDRILL_TESTS_SINCE'] ?? ''
  const checked = await checkEveryDrill(
    join(checkout, 'drills'),
    ({ world, startedAt }) => world.startsWith('test-') && startedAt >= since,
  )
  // A shard may have only worlds without drills.
  if (process.env['FIREDRILL_TESTS_SHARDED'] !== 'true')
    assert.notEqual(checked.length, 0, 'the tests of this run left no drill in drills/')
  context.diagnostic(`${checked.length} drills checked`)
  assert.deepEqual(
    checked.filter(({ differences }) => differences.length > 0),
    [],
  )
})
