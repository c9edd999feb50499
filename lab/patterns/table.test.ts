// The table and the page of patterns: what was not measured is never shown as a figure.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { patternNames } from '#protocol/patterns/patterns.ts'
import { comparisonOf, measuredOf, runOf, sheet } from '#test/fixtures/comparisons.ts'
import { patternsHtml } from './page.ts'
import { patternScreen } from './table.ts'

const stillOut = runOf(null, { stillOutMs: 20_000 })
const unknown = runOf(null, { unknown: { restoredMs: 'too few' } })
const mixed = comparisonOf(measuredOf('pilot-light', 25, runOf(3000), stillOut, runOf(5000)), {
  ...measuredOf('active-active', 10, { ...unknown, failedElsewhere: 2 }),
  use: { unknown: '<no answer>' },
})

void test('a drill that never came back, or whose figure is unknown, is named below the median, and not in it', () => {
  const screen = patternScreen(mixed, sheet)
  assert.match(screen, /^RTO, restored +4\.00 s +1 unknown\n +3\.00 s to 5\.00 s\n +1 still out$/m)
  assert.match(screen, /^failed elsewhere +- +2$/m)
  assert.match(screen, /^cost per month +25\.00 EUR +unknown\nstandbys: cost +15\.00 EUR +unknown$/m)
  assert.match(screen, /^unknown cost of active-active: <no answer>$/m)
  assert.match(screen, /^Wall time: 12 min 5 s$/m)
})

void test('patterns with long figures fit 130 columns, also more than there are', () => {
  const all = patternNames.map((each) => measuredOf(each, 1234, runOf(100_000), runOf(119_000), stillOut, unknown))
  const lines = patternScreen(comparisonOf(...all, ...all), sheet).split('\n')
  assert.deepEqual(
    lines.filter((line) => line.length > 130),
    [],
  )
})

void test('the page names what it does not draw, and escapes what others wrote', () => {
  const html = patternsHtml(mixed, { ...sheet, source: '<script>' })
  assert.match(html, />L2 pilot-light</)
  assert.match(html, /Not in the point of pilot-light: 1 still out\. Not drawn: active-active/)
  assert.doesNotMatch(html, /<script|<no answer|>L4 active-active</)
})

void test('labels of equal points are a line apart, also where all figures are 0', () => {
  const free = { ...sheet, prices: { ...sheet.prices, 'disk-gib-month': 0 } }
  const html = patternsHtml(comparisonOf(...patternNames.map((each) => measuredOf(each, 10, runOf(0)))), free)
  assert.doesNotMatch(html, /NaN|Infinity/)
  const heights = [...html.matchAll(/class="label" x="\d+" y="([\d.]+)"/g)].slice(0, 5).map(([, y]) => Number(y))
  assert.deepEqual(
    heights.slice(1).map((y, index) => y - (heights[index] ?? 0)),
    [18, 18, 18, 18],
  )
})
