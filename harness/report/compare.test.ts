// Comparison of drill groups, and drill history.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#protocol/journal.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#harness/measure/measure.ts'
import { compareGroups, renderComparisonHtml, renderComparisonText } from './compare.ts'
import { historiesOf, renderHistoryText, sparkline } from './history.ts'
import { renderMarkdown } from './markdown.ts'

const good = measure(goodRecord())
/** A journal with the given recovery time; null makes it unknown. */
function restoredIn(restoredMs: number | null, startedAt = good.startedAt): Journal {
  const unknown: Journal['unknown'] = restoredMs === null ? { 'rto.restoredMs': 'too few operations' } : {}
  return {
    ...good,
    startedAt,
    unknown,
    objectives: [],
    rto: { ...good.rto, restoredMs, restoredRange: null, resolutionMs: 40 },
  }
}

test('each group has n, min, median and max, and disjoint ranges are marked', () => {
  const groups = [
    { name: 'quick', drills: [restoredIn(1000), restoredIn(1500), restoredIn(2000), restoredIn(null)], changed: [] },
    { name: 'slow', drills: [restoredIn(5000), restoredIn(5000), restoredIn(6000)], changed: [] },
  ]
  const compared = compareGroups(groups)
  const restored = compared.find((each) => each.metric === 'RTO restored')
  assert.deepEqual(restored?.groups['quick'], { n: 3, min: 1000, median: 1500, max: 2000 })
  assert.deepEqual(restored?.notKnown['quick'], { unknown: 1, stillOut: 0 })
  assert.equal(restored?.differs, true)
  assert.equal(compared.find((each) => each.metric === 'longest gap')?.differs, false)
  assert.match(
    renderComparisonText(groups, compared),
    /\* RTO restored +quick +3 +1\.00 s +1\.50 s +2\.00 s +0\.96-2\.04 s +1 unknown\n/,
  )
  const html = renderComparisonHtml(groups, compared)
  assert.match(html, /aria-label="slow: 3 values, median 5\.00 s"/)
  assert.match(html, /0 in every drill: .*lost, Postgres, .*split brain/)
  assert.doesNotMatch(html, /<figcaption>split brain/)
})

test('the history is chronological and has the mean and median recovery time', () => {
  const [history] = historiesOf([restoredIn(4000, '2026-02-01T00:00:00Z'), restoredIn(1000), restoredIn(null)])
  assert.ok(history)
  assert.equal(history.n, 3)
  assert.equal(history.notRestored, '1 unknown')
  assert.equal(history.mttrMeanMs, 2500)
  assert.deepEqual(history.restored, { n: 2, min: 1000, median: 2500, max: 4000 })
  assert.match(
    renderHistoryText([history]),
    /a-drill, active-passive: n 3, 3 passed; MTTR mean 2\.50 s, median 2\.50 s \(n 2; 1 unknown excluded\)/,
  )
  assert.match(renderHistoryText([history]), /unknown +0 +too few operations\n/)
  assert.match(renderHistoryText([history]), /0\.96-1\.04 s/)
  assert.equal(sparkline([0, null, 10]), '▁·█')
})

test('ranges that overlap within their uncertainty do not differ, and unrecovered drills are excluded', () => {
  const out = restoredIn(null)
  const stillOut: Journal = { ...out, unknown: {}, rto: { ...out.rto, stillOutMs: 9000 } }
  const groups = (at: number) => [
    { name: 'quick', drills: [1000, 1000, 1000].map((ms) => restoredIn(ms)), changed: [] },
    { name: 'slow', drills: [...[at, at, at].map((ms) => restoredIn(ms)), stillOut], changed: [] },
  ]
  const restored = (at: number) => compareGroups(groups(at)).find((each) => each.metric === 'RTO restored')
  assert.deepEqual([restored(1070)?.differs, restored(1090)?.differs], [false, true])
  assert.deepEqual(restored(1070)?.notKnown['slow'], { unknown: 0, stillOut: 1 })
  const [history] = historiesOf([restoredIn(1000), stillOut])
  assert.ok(history)
  assert.match(renderHistoryText([history]), /MTTR mean 1\.00 s, median 1\.00 s \(n 1; 1 not recovered excluded\)/)
  assert.match(renderHistoryText([history]), /not recovered after 9\.00 s/)
})

test('a metric that is always unknown is listed, but one that never applies is omitted', () => {
  const groups = [{ name: 'one', drills: [restoredIn(null)], changed: [] }]
  assert.match(renderComparisonText(groups, compareGroups(groups)), /RTO restored +one +0 +- +- +- +1 unknown\n/)
  const none = { ...good, failback: { ...good.failback, outageMs: null } }
  const compared = compareGroups([{ name: 'one', drills: [none], changed: [] }])
  assert.ok(!compared.some((each) => each.metric === 'failback gap'))
})

test('Markdown includes the verdict, objectives and command, and escapes table cells', () => {
  const [first] = good.objectives
  assert.ok(first)
  const text = renderMarkdown({ ...good, title: '<b>|x', objectives: [{ ...first, name: 'rto | x' }] })
  assert.match(text, /^### ✅ \\<b\\>\\\|x: pass/)
  assert.match(text, /\| rto \\\| x \|.*\| ✅ met \|/)
  assert.match(text, /Reproduce: `\.\/firedrill run a-drill --seed 7`/)
})

test('the uncertainty of a gap extends its range downward only', () => {
  const gapOf = (longestMs: number): Journal => ({ ...good, outage: { longestMs, resolutionMs: 40, open: false } })
  const groups = (at: number) => [
    { name: 'quick', drills: [1000, 1000, 1000].map(gapOf), changed: [] },
    { name: 'slow', drills: [at, at, at].map(gapOf), changed: [] },
  ]
  const gaps = (at: number) => compareGroups(groups(at)).find((each) => each.metric === 'longest gap')
  assert.deepEqual([gaps(1039)?.differs, gaps(1041)?.differs, gaps(961)?.differs], [false, true, false])
  assert.match(
    renderComparisonText(groups(1041), compareGroups(groups(1041))),
    /\* longest gap +quick +3 .* 0\.96-1\.00 s\n/,
  )
  // The uncertainty comes from the failback with the longest gap.
  const { resolutions } = compareGroups(groups(1)).find((each) => each.metric === 'failback gap') ?? {}
  assert.deepEqual(resolutions, { quick: 50, slow: 50 })
})

test('the history shows data loss in every store', () => {
  const lost = { lostCount: 63, windowMs: 1200 }
  const [history] = historiesOf([{ ...good, rpo: { ...good.rpo, kafka: lost } }])
  assert.ok(history)
  assert.match(renderHistoryText([history]), / kafka 63 \(1\.20 s\)/)
})

test('each pattern has a separate history', () => {
  const slow = restoredIn(4000)
  const histories = historiesOf([restoredIn(1000), { ...slow, stack: { ...slow.stack, label: 'pilot-light' } }])
  assert.deepEqual(
    histories.map(({ stack, mttrMeanMs }) => [stack, mttrMeanMs]),
    [
      ['active-passive', 1000],
      ['pilot-light', 4000],
    ],
  )
})
