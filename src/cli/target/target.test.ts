import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { resolveContainerTarget } from './target.ts'

test('the site of a target may be omitted only if it is unique', () => {
  assert.deepEqual(resolveContainerTarget(plainTopology, 'db2'), { site: 'eu-central-1', service: 'db2' })
  assert.throws(() => resolveContainerTarget(plainTopology, 'client'), /ambiguous .* one of client\.us-east-1, client/)
  assert.throws(() => resolveContainerTarget(plainTopology, 'db2.us-east-1'), /unknown target/)
})
