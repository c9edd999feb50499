import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fitLine, restoreSummary, type RestoreMeasurement } from './restore.ts'

const size = (megabytes: number, firstWriteMs: number | null, restored = '5 rows, 7'): RestoreMeasurement => ({
  bytes: megabytes * 1e6,
  storedBytes: 0,
  source: '5 rows, 7',
  restored,
  run: { verdict: 'pass', firstWriteMs, restoredMs: firstWriteMs, lost: 3, folder: 'drills/one' },
})

void test('the fit recovers 10 s + 100 MB/s and ignores unknown times', () => {
  const { screen, verdict } = restoreSummary([
    size(100, 11_000),
    size(1000, 20_000),
    size(2000, null),
    size(4000, 50_000),
  ])
  assert.match(screen, /First write = 10\.00 s \+ data at 100 MB\/s.*\n1 TB would take 2\.8 h by extrapolation, /)
  assert.equal(verdict, 'pass')
})

void test('there is no fit for two sizes, a negative slope, or large residuals', () => {
  assert.equal(fitLine([]), null)
  assert.match(restoreSummary([size(100, 14_130), size(1000, 23_790)]).screen, /1 TB is unknown/)
  assert.match(restoreSummary([size(100, 9000), size(200, 8000), size(300, 7000)]).screen, /1 TB is unknown/)
  // Values from a real run.
  assert.match(restoreSummary([size(100, 9660), size(400, 26_050), size(1000, 15_500)]).screen, /1 TB is unknown/)
})

void test('a checksum mismatch fails the benchmark even if the drill passed', () => {
  const { screen, verdict } = restoreSummary([size(100, 11_000, '4 rows, 7')])
  assert.match(screen, /DIFFER: 5 rows, 7; restored: 4 rows, 7/)
  assert.equal(verdict, 'fail')
})

void test('the worst drill decides the verdict, and its folder is named', () => {
  const passed = size(100, 11_000)
  const sizes = (['pass', 'unknown', 'fail'] as const).map((verdict) => ({
    ...passed,
    run: { ...passed.run, verdict },
  }))
  assert.equal(restoreSummary(sizes.slice(0, 2)).verdict, 'unknown')
  assert.equal(restoreSummary(sizes).verdict, 'fail')
  assert.match(restoreSummary(sizes).screen, /^fail: see drills\/one$/m)
})
