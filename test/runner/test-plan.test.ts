import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { planTests, selectShard, selectShare } from './test-plan.ts'

const unit = 'src/world/up.test.ts'
const integration = 'test/integration/wan.test.ts'
const longIntegration = 'test/long/integration/two-drivers.test.ts'
const cold = 'test/e2e/cold/z.test.ts'
const longCold = 'test/long/e2e/cold/a.test.ts'
const warm = 'test/e2e/warm/m.test.ts'
const final = ['test/checker/every-drill.test.ts']
const files = [unit, integration, longIntegration, cold, longCold, warm, ...final]

for (const [selectors, expected] of [
  [['ci'], { unit: [unit], integration: [integration], worlds: [[cold], [warm]], final }],
  [['full'], { unit: [unit], integration: [longIntegration, integration], worlds: [[longCold, cold], [warm]], final }],
  [['long'], { integration: [longIntegration], worlds: [[longCold]], final }],
  [['e2e'], { worlds: [[cold], [warm]], final }],
  [['integration'], { integration: [integration] }],
  [['unit', unit, 'test/e2e/warm'], { unit: [unit], worlds: [[warm]] }],
] as const)
  void test(`plans "test ${selectors.join(' ')}"`, () => {
    assert.deepEqual(planTests(selectors, files), { unit: [], integration: [], worlds: [], final: [], ...expected })
  })

void test('rejects a selector that matches no file', () => {
  assert.throws(() => planTests(['unit', 'wor'], files), /no tests match "wor"/)
})

void test('shards run each file once, keep shared worlds together, and split standalone files', () => {
  const [first, second] = ['test/e2e/standalone/1.test.ts', 'test/e2e/standalone/2.test.ts']
  const plan = planTests(['full'], [...files, first, second])
  assert.deepEqual(
    ['1/3', '2/3', '3/3'].map((shard) => selectShard(plan, shard)),
    [
      { unit: [unit], integration: [longIntegration], worlds: [[longCold, cold]], final },
      { unit: [], integration: [integration], worlds: [[first], [warm]], final },
      { unit: [], integration: [], worlds: [[second]], final },
    ],
  )
})

void test('rejects a malformed or empty shard', () => {
  const plan = planTests(['unit'], files)
  for (const shard of ['0/2', '3/2', '1', '1/2/3', '']) assert.throws(() => selectShard(plan, shard), /invalid --shard/)
  assert.throws(() => selectShard(plan, '2/2'), /shard 2\/2 has no tests/)
})

const realFiles = globSync('**/*.test.ts', { cwd: checkout, exclude: ['**/node_modules', 'drills'] })

function filesOf(suite: string): readonly string[] {
  const plan = planTests([suite], realFiles)
  return [...plan.unit, ...plan.integration, ...plan.worlds.flat()]
}

void test('the two levels of CI run every file outside test/long exactly once, and each checks its drills', () => {
  const expected = realFiles.filter((file) => !file.startsWith('test/long/') && !final.includes(file))
  assert.deepEqual([...filesOf('quick'), ...filesOf('rest')].toSorted(), expected.toSorted())
  for (const level of ['quick', 'rest']) assert.deepEqual(planTests([level], realFiles).final, final)
})

void test('the quick suite has the corpus and a real region-loss', () => {
  for (const file of ['test/corpus/corpus.test.ts', 'test/e2e/active-passive/region-loss.test.ts'])
    assert.ok(filesOf('quick').includes(file), file)
})

void test('a commit always has the same share of the long suite, and the shares reach every long file', () => {
  const longFiles = [longCold, 'test/long/e2e/standalone/b.test.ts', longIntegration, 'test/long/unit/c.test.ts']
  const all = [unit, cold, ...longFiles]
  const commits = Array.from({ length: 20 }, (_, index) => `commit${index}`)
  for (const commit of commits) {
    const share = selectShare(all, commit)
    assert.deepEqual(selectShare(all.toReversed(), commit), share)
    assert.equal(share.length, 2)
    assert.equal(share.filter((file) => file.includes('/e2e/')).length, 1)
  }
  assert.deepEqual(new Set(commits.flatMap((commit) => selectShare(all, commit))), new Set(longFiles))
})
