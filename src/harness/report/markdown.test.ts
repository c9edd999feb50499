import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { renderMarkdown } from './markdown.ts'
import { objectivesOf } from '#harness/report/rules.ts'

const good = measure(goodRecord())

test('Markdown includes the verdict, objectives and command, and escapes their text', () => {
  const [first] = objectivesOf(good)
  assert.ok(first)
  const text = renderMarkdown({ ...good, title: '<b>|x', rules: [{ ...first, id: 'rto | x' }] })
  assert.match(text, /^### ✅ \\<b\\>\\\|x: pass/)
  assert.match(text, /^- ✅ \*\*rto \\\| x:\*\* .*: met\)$/m)
  assert.match(text, /[Rr]eproduce:\*\* `\.\/firedrill run a-drill --seed 7`/)
})
