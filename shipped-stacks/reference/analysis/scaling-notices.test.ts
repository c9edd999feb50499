import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { describeScaleUps } from './scaling-notices.ts'

function event(atS: number, epoch: number, kind: string, reason = ''): TimelineEvent {
  return { atNs: `${atS}000000000`, source: 'controller', site: 'b', kind, epoch, reason, detail: { region: 'b' } }
}

void test('a scale-up is timed from the first response, including a rejection, and has no duration if unfinished', () => {
  const events = [
    event(1, 2, 'provision-refused', 'it is down'),
    event(19, 2, 'provision'),
    event(23, 2, 'provisioned'),
    event(40, 3, 'provisioned'),
    event(50, 4, 'provision'),
  ]
  assert.deepEqual(describeScaleUps(events), [
    'Region b, the primary of epoch 2, took 22.00 s to reach its full size. Meanwhile: it is down.',
    'Region b, the primary of epoch 4, was not observed to reach its full size.',
  ])
})
