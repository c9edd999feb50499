import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { applyChanges, diffJson, type Json } from './patch.ts'

const json = fc.letrec<{ value: Json; object: Readonly<Record<string, Json>> }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constant(null),
    fc.boolean(),
    fc.integer(),
    fc.string(),
    fc.array(fc.integer(), { maxLength: 3 }),
    tie('object'),
  ),
  object: fc.dictionary(fc.constantFrom('a', 'b', 'c', '1', 'x.y'), tie('value'), {
    maxKeys: 4,
    noNullPrototype: true,
  }),
})).object

void test('applying the diff to the old state gives the new state', () => {
  fc.assert(
    fc.property(json, json, (before, after) => {
      assert.deepEqual(applyChanges(before, diffJson(before, after)), after)
    }),
  )
})

void test('equal states have an empty diff', () => {
  fc.assert(fc.property(json, (state) => assert.deepEqual(diffJson(state, structuredClone(state)), [])))
})

void test('the diff contains only the changed paths', () => {
  const before = { regions: { a: { role: 'primary', lag: 0 }, b: { role: 'standby', lag: 3 } }, faults: { f: 1 } }
  const after = { regions: { a: { role: 'primary', lag: 0 }, b: { role: 'primary', lag: 3 } }, faults: {} }
  assert.deepEqual(diffJson(before, after), [[['regions', 'b', 'role'], 'primary'], [['faults', 'f']]])
})

void test('unchanged subtrees keep their identity, so that views can skip them', () => {
  const before = { a: { x: 1 }, b: { y: 2 } }
  const after = applyChanges(before, [[['b', 'y'], 3]])
  assert.equal(after['a'], before.a)
})
