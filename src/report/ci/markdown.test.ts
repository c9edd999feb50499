import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { objectivesOf } from '../content/rules.ts'
import { renderMarkdown } from './markdown.ts'

const good = measure(goodRecord())

test('Markdown includes the verdict, objectives and command, and escapes their text', () => {
  const [first] = objectivesOf(good)
  assert.ok(first)
  const text = renderMarkdown({ ...good, title: '<b>|x', rules: [{ ...first, id: 'rto | x' }] })
  assert.match(text, /^### ✅ \\<b\\>\\\|x: pass/)
  assert.match(text, /^- ✅ \*\*rto \\\| x:\*\* .*: met\)$/m)
  assert.match(text, /[Rr]eproduce:\*\* `\.\/firedrill run a-drill --seed 7`/)
})

test('the test record does not repeat the objectives', () => {
  const text = renderMarkdown(good, { manifestSha256: 'f00d', changed: [] })
  assert.equal(text.match(/\*\*rto:\*\*/g)?.length, 1)
})

test('client areas have their own table only if there are several', () => {
  const incident = good.incidents[0]!
  const times = Object.values(incident.areas)[0]!
  const render = (areas: Record<string, typeof times>) =>
    renderMarkdown({ ...good, incidents: [{ ...incident, areas }] })
  assert.match(render({ east: times, west: times }), /Recovery by client area/)
  assert.doesNotMatch(render({ east: times }), /Recovery by client area/)
})
