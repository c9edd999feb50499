import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { describeBackupEvents } from './backup-notices.ts'

const event = (second: number, kind: string, reason: string, detail = {}): TimelineEvent =>
  ({ atNs: `${second}000000000`, source: 'agent', kind, reason, detail }) as TimelineEvent

void test('backup events are timed relative to t0, and repeated messages appear once', () => {
  const events = [
    event(5, 'agent-archive-behind', 'the RPO is growing'),
    event(6, 'agent-backup', 'a backup is taken'),
    event(12, 'restore-failed', 'b has no backup'),
    event(17, 'restore-failed', 'b has no backup'),
    event(20, 'agent-backup-fetched', 'it is fetched', { tookMs: 2000 }),
  ]
  assert.deepEqual(describeBackupEvents(events, { t0: { ns: '10000000000', widthMs: 0 } }), [
    '5.00 s before t0: the RPO is growing.',
    '2.00 s after t0: b has no backup.',
    '10.00 s after t0: it is fetched, in 2.00 s.',
  ])
})
