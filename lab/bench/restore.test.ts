import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fitLine, restoreSummary, type SizeMeasured } from './restore.ts'
import type { FinishedRun } from './state.ts'

const size = (megabytes: number, firstWriteMs: number | null, restored = '5 rows, 7'): SizeMeasured => ({
  bytes: megabytes * 1e6,
  storedBytes: 0,
  source: '5 rows, 7',
  restored,
  run: { verdict: 'pass', firstWriteMs, restoredMs: firstWriteMs, lost: 3, unknown: {} } as FinishedRun,
})

void test('10 s and 100 MB/s are found again, and a time that is unknown is not in the line', () => {
  const { screen, verdict } = restoreSummary([
    size(100, 11_000),
    size(1000, 20_000),
    size(2000, null),
    size(4000, 50_000),
  ])
  assert.match(screen, /First write = 10\.00 s \+ data at 100 MB\/s.*\n1 TB would take 2\.8 h, if /)
  assert.equal(verdict, 'pass')
})

void test('two sizes, a larger one that was faster, or times far from any line give none', () => {
  assert.equal(fitLine([]), null)
  assert.match(restoreSummary([size(100, 14_130), size(1000, 23_790)]).screen, /No line/)
  assert.match(restoreSummary([size(100, 9000), size(200, 8000), size(300, 7000)]).screen, /No line/)
  // As measured once.
  assert.match(restoreSummary([size(100, 9660), size(400, 26_050), size(1000, 15_500)]).screen, /No line/)
})

void test('rows that differ from the source fail the bench, whatever the drill said', () => {
  const { screen, verdict } = restoreSummary([size(100, 11_000, '4 rows, 7')])
  assert.match(screen, /DIFFER: 5 rows, 7; restored: 4 rows, 7/)
  assert.equal(verdict, 'fail')
})
