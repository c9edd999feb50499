// The pattern comparison's table and page never show a number for a value that was not measured.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { patternNames } from '#protocol/reference/patterns/patterns.ts'
import { comparisonOf, patternMeasurement, runOf, testPriceSheet } from '#test/fixtures/comparisons.ts'
import { comparedNames } from './compared.ts'
import { patternsHtml } from './page.ts'
import { formatPatternComparison } from './table.ts'

const stillOut = runOf(null, { stillOutMs: 20_000 })
const unknown = runOf(null, { unknown: { restoredMs: 'too few' } })
const mixed = comparisonOf(patternMeasurement('pilot-light', 25, runOf(3000), stillOut, runOf(5000)), {
  ...patternMeasurement('active-active', 10, { ...unknown, failedElsewhere: 2 }),
  use: { unknown: '<no answer>' },
})

void test('unrecovered and unknown drills are excluded from the median and listed below it', () => {
  const screen = formatPatternComparison(mixed, testPriceSheet)
  assert.match(screen, /^RTO, restored +4\.00 s +1 unknown\n +3\.00 s to 5\.00 s\n +1 not recovered$/m)
  assert.match(screen, /^failed elsewhere +- +2$/m)
  assert.match(screen, /^cost per month +25\.00 EUR +unknown\nstandbys: cost +15\.00 EUR +unknown$/m)
  assert.match(screen, /^unknown cost of active-active: <no answer>$/m)
  assert.match(screen, /^Wall time: 12 min 5 s$/m)
})

void test('the output fits 130 columns, even with long values and ten patterns', () => {
  const all = patternNames.map((each) =>
    patternMeasurement(each, 1234, runOf(100_000), runOf(119_000), stillOut, unknown),
  )
  const lines = formatPatternComparison(comparisonOf(...all, ...all), testPriceSheet).split('\n')
  assert.deepEqual(
    lines.filter((line) => line.length > 130),
    [],
  )
})

void test('the page lists patterns that are not plotted, and escapes untrusted text', () => {
  const html = patternsHtml(mixed, { ...testPriceSheet, source: '<script>' })
  assert.match(html, />L2 pilot-light</)
  assert.match(html, /Excluded from the point for pilot-light: 1 not recovered\. Not plotted: active-active/)
  assert.doesNotMatch(html, /<script|<no answer|>L4 active-active</)
})

void test('labels of equal points are one line apart, even if all values are 0', () => {
  const free = { ...testPriceSheet, prices: { ...testPriceSheet.prices, 'disk-gib-month': 0 } }
  const html = patternsHtml(comparisonOf(...patternNames.map((each) => patternMeasurement(each, 10, runOf(0)))), free)
  assert.doesNotMatch(html, /NaN|Infinity/)
  const heights = [...html.matchAll(/class="label" x="\d+" y="([\d.]+)"/g)].slice(0, 5).map(([, y]) => Number(y))
  assert.deepEqual(
    heights.slice(1).map((y, index) => y - (heights[index] ?? 0)),
    [18, 18, 18, 18],
  )
})

void test('the output starts with cost ratios and the differences within noise', () => {
  const comparison = comparisonOf(
    patternMeasurement('cold-standby', 20, runOf(10_000)),
    patternMeasurement('warm-standby', 42, runOf(2000), runOf(3000)),
    patternMeasurement('active-passive', 40, runOf(2100)),
    { ...patternMeasurement('active-active', 70, runOf(2900)), use: { unknown: 'no response' } },
  )
  const [summary = ''] = formatPatternComparison(comparison, testPriceSheet).split('\n\n')
  assert.deepEqual(summary.replaceAll(/ +/g, ' ').split('\n'), [
    'Cost relative to the cheapest pattern',
    'cold-standby 1.00x',
    'active-passive 2.00x',
    'warm-standby 2.10x',
    'active-active unknown',
    'Within noise: cost and RTO of active-passive and warm-standby.',
    'Within noise: RTO of warm-standby and active-active.',
  ])
  assert.match(patternsHtml(comparison, testPriceSheet), /2\.10x.*Within noise: cost and RTO .*Cost against RTO/s)
})

void test('multi-writer is priced and plotted, and its RPO is qualified', () => {
  const all = comparisonOf(...comparedNames.map((each, index) => patternMeasurement(each, 10 + index, runOf(900))))
  const screen = formatPatternComparison(all, testPriceSheet)
  assert.match(screen, /^multi-writer +1\.50x$/m)
  assert.match(screen, /^ +active-passive +active-active +multi-writer$/m)
  assert.match(screen, /^RPO( +0 ms){3}\n +if region returns$/m)
  assert.doesNotMatch(screen, /.{131}/)
  assert.match(patternsHtml(all, testPriceSheet), />L4 multi-writer<.*writes conflict/s)
  assert.doesNotMatch(formatPatternComparison(mixed, testPriceSheet), /conflict|region returns/)
})
