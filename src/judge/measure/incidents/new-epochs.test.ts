// Attribution of epochs to incidents.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { ns, recordOf, regularOperations } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'

const cut = { fault: { id: 'one', kind: 'partition', target: 'region a' } }

void test('the epoch of a later failback does not extend an outage that had already ended', () => {
  const drill = (failbackMs: number): Journal =>
    measure(
      recordOf(
        [
          [0, { hold: '8s' }],
          [8000, cut],
          [9000, { hold: '10s' }],
          [20_000, { heal: 'one' }],
          [21_000, { hold: '4s' }],
          [failbackMs, { action: 'failback' }],
          [failbackMs + 2000, { hold: '10s' }],
        ],
        regularOperations({
          everyMs: 100,
          endMs: 40_000,
          out: [
            [8000, 9800],
            [22_000, 24_500],
          ],
          epochs: [9800, failbackMs + 1000],
        }),
      ),
    )
  // In the first case, no 3 s window fits between the end of the outage and the failback.
  for (const failbackMs of [25_500, 30_000]) {
    const journal = drill(failbackMs)
    const broken = journal.incidents.find(({ cause }) => cause === 'heal')
    assert.ok(Math.abs((broken?.restoredMs ?? 0) - 2500) <= (broken?.resolutionMs ?? 0), `${broken?.restoredMs}`)
    assert.ok((broken?.firstWriteMs ?? 0) < 2700, `${broken?.firstWriteMs}`)
  }
  // If no write was acked before the failback, the failback ends the outage.
  const only = drill(24_000).incidents.find(({ cause }) => cause === 'heal')
  assert.ok((only?.restoredMs ?? 0) >= 2950, `${only?.restoredMs}`)
})

void test('a failover that a later fault interrupts ends with the first ack of the next epoch', () => {
  const base = recordOf(
    [
      [0, { hold: '8s' }],
      [8000, { action: 'failover' }],
      [9000, cut],
      [10_000, { hold: '20s' }],
    ],
    regularOperations({ everyMs: 100, endMs: 30_000, out: [[8400, 15_000]], epochs: [14_000, 15_000] }),
  )
  const claim = { atNs: ns(8400), source: 'controller' as const, site: 'b', kind: 'epoch-taken', epoch: 2, reason: '' }
  const [failover] = measure({ ...base, events: [claim] }).incidents
  assert.ok(Math.abs((failover?.firstWriteMs ?? 0) - 7000) < 300, `${failover?.firstWriteMs}`)
})
