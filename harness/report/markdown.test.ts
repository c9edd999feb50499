import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { renderMarkdown } from './markdown.ts'

const good = measure(goodRecord())

test('Markdown includes the verdict, objectives and command, and escapes their text', () => {
  const [first] = good.objectives
  assert.ok(first)
  const text = renderMarkdown({ ...good, title: '<b>|x', objectives: [{ ...first, name: 'rto | x' }] })
  assert.match(text, /^### ✅ \\<b\\>\\\|x: pass/)
  assert.match(text, /^- ✅ \*\*rto \\\| x:\*\* .*: met\)$/m)
  assert.match(text, /[Rr]eproduce:\*\* `\.\/firedrill run a-drill --seed 7`/)
})
