import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { VNode } from 'preact'
import { renderToString } from 'preact-render-to-string'
import { measure } from '#test/fixtures/measure.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { a } from '#test/fixtures/layouts.ts'
import { type Scenario, steeredRecord } from '#test/fixtures/steered-histories.ts'
import { renderHtml } from '#test/fixtures/html.ts'
import { renderMarkdown } from '../ci/markdown.ts'
import { reportInput } from '../report-input.ts'
import { renderTerminalReport } from '../terminal/screen.ts'
import { renderTerminalSummary } from '../terminal/summary.ts'
import { importJsx } from '../html/bundle.ts'

const { curvesView } = await importJsx(() => import('../html/ui/recovery-curves.tsx'))

async function report(scenario: Scenario) {
  const record = steeredRecord(scenario)
  const journal = measure(record)
  const input = await reportInput({ ...record, journal, integrity: { manifestSha256: null, changed: [] } })
  return { ...input, texts: [renderHtml(input), renderMarkdown(journal), renderTerminalReport(journal, 'x')] }
}

void test('every format has the prediction and the caveats', async () => {
  for (const text of (await report({})).texts) assert.match(text, /mix is an assumption[^]*32\.0\ss: within resolution/)
  for (const text of (await report({ steering: 'anycast' })).texts) assert.match(text, /one AS hop.*Labovitz/)
})

void test("a region's traffic includes the requests that failed there", async () => {
  const { throughput } = (await report({ movesMs: () => 20_000 })).load
  const mean = throughput.slice(10, 30).reduce((sum, { byRegion }) => sum + byRegion![a]! / 20, 0)
  assert.ok(Math.abs(mean - 0.5) < 0.05, `${mean}`)
  assert.deepEqual(throughput[30]?.byRegion, { b: 1 })
})

void test('the terminal summary has a steering line, except in a default drill', () => {
  assert.match(
    renderTerminalSummary(measure(steeredRecord()), { report: '' }),
    /Steering .*noticed it after 1\.50-2\.00 s/,
  )
  assert.doesNotMatch(renderTerminalSummary(measure(goodRecord()), { report: '' }), /Steering/)
})

void test('a prediction that ends beyond the chart keeps its slope', () => {
  const prediction = { uniform: { fromMs: 0, toMs: 42_000 }, matches: true, reason: '' }
  const chart = curvesView('x', [{ label: 'y', curve: [{ ms: 10_000, low: 20, high: 25 }], prediction }])
  assert.match(renderToString(chart as VNode), /\[\[0,0\],\[42,100\]\].*range.*\[0,10\.5\]/)
})
