import assert from 'node:assert/strict'
import { test } from 'node:test'
import { baseDelayMs, layoutSchema } from '#schema/topology/layout.ts'
import { encodeLinks } from '#schema/topology/links.ts'
import { defaultTopology } from '#test/fixtures/reference-runbook.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { linksText } from '#services/shared/topology-settings.ts'
import { formatProblem } from '../files/problems.ts'
import { slowLinkProblems } from './link-limits.ts'
import { cloudDelayMs, cloudRegions } from './cloud-latency.ts'
import { resolveLinks } from './link-problems.ts'

const pair = layoutSchema.parse({ regions: ['a', 'b'], areas: { a: 'a', b: 'b' } })

test('each direction has its own delay, and local areas need no links', () => {
  const { links, problems } = resolveLinks(pair, { 'a -> b': '0.1ms', 'b -> a': '0.5s' })
  const layout = { ...pair, links }
  assert.deepEqual([problems, baseDelayMs(layout, a, b), baseDelayMs(layout, b, a)], [[], 0.1, 500])
  assert.match(
    slowLinkProblems({ ...defaultTopology, ...layout })
      .map(formatProblem)
      .join(),
    /b -> a.*at most 150ms/,
  )
})

for (const [stated, message] of [
  [{ 'a -> b': '5ms' }, /incomplete\. Add b -> a,/],
  [{ 'a <-> b': '5ms', 'b -> a': '6ms' }, /listed twice/],
  [{ 'a <-> b': '0.09ms' }, /0\.1ms to 500ms/],
  [{ 'a <-> b': '501ms' }, /0\.1ms to 500ms/],
  [{ 'a <- b': '5ms' }, /the two sites of a link/],
  ['aws', /^links: expected cloud, or delays/],
  ['cloud', /no delay between a and b.*us-east-1.*australiaeast/],
] as const)
  test(`rejects links: ${JSON.stringify(stated)}`, () => {
    const messages = resolveLinks(pair, stated).problems.map(formatProblem)
    assert.equal(messages.length, 1)
    assert.match(messages.join(), message)
  })

test('the cloud preset halves round trips, and routes an area by way of its nearest region', () => {
  const layout = layoutSchema.parse({ regions: ['eastus', 'australiaeast'], areas: { eastus: 'eastus', na: 'eastus' } })
  const resolved = resolveLinks(layout, 'cloud')
  assert.deepEqual(resolved.links, {
    'eastus <-> australiaeast': 101.5,
    'na <-> eastus': 10,
    'na <-> australiaeast': 111.5,
  })
  assert.deepEqual(resolveLinks(layout, linksText(resolved.links)), resolved)
})

test('the preset covers every pair within a provider, and none across providers', () => {
  for (const names of Object.values(cloudRegions))
    for (const one of names)
      for (const other of Object.values(cloudRegions).flat())
        assert.equal(cloudDelayMs(one, other) !== undefined, one !== other && names.includes(other), `${one}, ${other}`)
})

test('links compare equal only if all their delays are equal', () => {
  assert.equal(encodeLinks({ 'a -> b': 5, 'b -> a': 5 }), encodeLinks({ 'b <-> a': 5 }))
  assert.notEqual(encodeLinks({ 'a -> b': 5, 'b -> a': 6 }), encodeLinks({ 'a -> b': 6, 'b -> a': 5 }))
  assert.notEqual(encodeLinks({ 'a-b <-> c': 5 }), encodeLinks({ 'a <-> b-c': 5 }))
})
