import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { findDefect } from './user-rule.ts'

const merging = (body: string): string => `export const merge = (left, right) => ${body}`

test('the example rule is valid', async () => {
  const source = readFileSync(new URL('../../examples/multi-writer/top-three.mjs', import.meta.url), 'utf8')
  assert.equal(await findDefect(source), null)
})

for (const [source, defect] of [
  [merging('right'), /not commutative: for x = \[-?\d+\].*merge\(x, y\) is \[.* but merge\(y, x\) is \[/],
  [merging('[left[0] + right[0]]'), /not idempotent/],
  [merging('[Math.floor((left[0] + right[0]) / 2)]'), /not associative/],
  [merging(String.raw`{ throw new Error('two\nlines') }`), /^merge\(\[.*\]\) failed: two lines$/],
  [merging('{ for (;;); }'), /^merge.*timed out/],
  [merging('Promise.resolve(left)'), /instead of a list/],
  ['export default 1', /does not export/],
  ['export {', /Unexpected/],
  ['await new Promise(() => {})', /did not finish loading/],
] as const)
  test(`rejects the rule ${source}`, async () => assert.match(String(await findDefect(source)), defect))

test('rejects a rule that loops while it loads', async () => {
  assert.match(String(await findDefect('for (;;);', 100)), /did not finish loading/)
})
