import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { backupTable } from './backup-table.ts'

const event = (second: number, kind: string, reason: string, detail = {}): TimelineEvent =>
  ({ atNs: `${second}000000000`, source: 'agent', kind, reason, detail }) as TimelineEvent

void test('backup events are timed from the start of the load, and repeated messages appear once', () => {
  const events = [
    event(5, 'agent-archive-behind', 'the RPO is growing'),
    event(6, 'agent-backup', 'a backup is taken'),
    event(12, 'restore-failed', 'b has no backup'),
    event(17, 'restore-failed', 'b has no backup'),
    event(20, 'agent-backup-fetched', 'it is fetched', { tookMs: 2000 }),
  ]
  assert.deepEqual(backupTable(events, 2_000_000_000n).rows, [
    ['3.00 s', 'the RPO is growing'],
    ['10.00 s', 'b has no backup'],
    ['18.00 s', 'it is fetched, in 2.00 s'],
  ])
})
