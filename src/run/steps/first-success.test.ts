import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Operation } from '#schema/load/operation.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { UnsuccessfulRequests } from './first-success.ts'

const outcomes = { o: 'ok', x: 'failed', t: 'unknown', s: 'failed' }

/** @param lines by request, one letter for each second: ok, failed (x), timed out or shed */
function findIn(lines: Record<string, string>): string | undefined {
  const operations = Object.entries(lines).flatMap(([request, line]) =>
    line.split('').map((letter, second) => ({
      request,
      outcome: outcomes[letter as keyof typeof outcomes],
      shed: letter === 's',
      intendedNs: `${second * 1e9}`,
      doneNs: `${(second + (letter === 't' ? 3 : 0)) * 1e9}`,
    })),
  ) as Operation[]
  const runbook = { load: { timeout: 3000 } } as Runbook
  return new UnsuccessfulRequests({ operations, runbook }).find(5000)?.[0]?.request
}

test('one request that never succeeds is found, although the others do', () => {
  assert.equal(findIn({ home: 'oooooo', write: 'xxxxxx' }), 'write')
  assert.equal(findIn({ write: 't'.repeat(16) }), 'write')
})

test('a warm-up, a single success and shed requests are no reason to stop', () => {
  for (const write of ['xxxxx', 'xoxxxxxxxx', 'xxxxxxo', 't'.repeat(15), 'xsssssx'])
    assert.equal(findIn({ write }), undefined, write)
})
