import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { regionB, type SecondRegion } from '../topology.ts'
import { observeReplica, transferOfFiles } from './transfers.ts'

const plan: SecondRegion = {
  pattern: 'pilot-light',
  logins: {},
  replicated: ['db'],
  copies: [{ service: 'app', path: '/data', skipped: ['/data/index'] }],
  intervalMs: 10_000,
  firstRegionOnly: [],
}

test('only the paths within a copy that it does not skip count as copied', () => {
  const methodOf = (service: string, path: string): string => transferOfFiles(plan, {} as Runbook, service, path).method
  assert.equal(methodOf('app', '/data/uploads'), 'copy')
  assert.equal(methodOf('app', '/data/index'), 'none')
  assert.equal(methodOf('worker', '/data'), 'none')
})

test("the team's own backup is expected to bring every path that is not copied", () => {
  const runbook = { backup: [] } as unknown as Runbook
  assert.equal(transferOfFiles(plan, runbook, 'app', '/data').method, 'copy')
  assert.partialDeepStrictEqual(transferOfFiles(plan, runbook, 'app', '/keys'), { method: 'backup', isOwn: true })
})

test('a replica that does not answer is neither promoted nor read-only', async () => {
  const silent = { acceptsWrites: () => Promise.reject(new Error('connection refused')) }
  assert.deepEqual(await observeReplica(silent, regionB), {
    method: 'replica',
    region: regionB,
    hasTakenOver: undefined,
  })
})
