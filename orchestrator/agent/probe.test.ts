import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { QueryResponse } from '#services/shared/clients/postgres.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { Probe, type Sample } from './probe.ts'

void test('a probe that misses its deadline is reported, and keeps its session', async (context) => {
  mockTimers(context.mock, { apis: ['setTimeout'] })
  const sample: Sample = { standby: false, lsn: '0/1', streaming: false, followers: [] }
  const delaysMs = [900, 10]
  const query = (_text: string, _values?: readonly unknown[], timeoutMs?: number): Promise<QueryResponse> =>
    new Promise((resolve, reject) => {
      setTimeout(resolve, delaysMs[0], { rows: [sample], unconfirmed: false })
      setTimeout(reject, timeoutMs, new Error('timeout'))
    })
  const open = context.mock.fn(() => Promise.resolve({ isOpen: true, query, close: () => {} }))
  const samples: (Sample | null)[] = []
  const probe = new Probe(open, { state: 'up' }, (taken) => samples.push(taken))
  while (delaysMs.length > 0) {
    const done = probe.run()
    await new Promise(setImmediate)
    context.mock.timers.tick(delaysMs.shift() ?? 0)
    await done
  }
  assert.deepEqual(samples, [null, sample])
  assert.equal(open.mock.callCount(), 1)
})
