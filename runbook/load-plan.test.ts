import assert from 'node:assert/strict'
import { test } from 'node:test'
import { homesOf } from '#protocol/data-set.ts'
import { loadOn } from './load-plan.ts'
import { loadRunbook } from './validate.ts'

async function shares(...set: readonly string[]): Promise<readonly string[]> {
  const { runbook } = await loadRunbook('region-loss', { set: ['load.rate=60/s', ...set], canApprove: false })
  return homesOf(runbook.topology).map((home) => {
    const { rate, from } = loadOn(runbook, home)
    return `${home}: ${rate} from ${from.join()}`
  })
}

void test('in active-active each home gets the load of the areas near it, and the sum is the rate', async () => {
  const active = 'topology.pattern=active-active'
  assert.deepEqual(await shares(active), ['a: 20 from na', 'b: 20 from eu', 'c: 20 from ap'])
  assert.deepEqual(await shares(active, 'topology.home=c', 'topology.areas={ na: a, sa: a, eu: b, ap: c }'), [
    'c: 15 from ap',
    'a: 30 from na,sa',
    'b: 15 from eu',
  ])
  await assert.rejects(shares(active, 'load.from=[na, eu]'), /load\.from.*expected ap among them/)
  // The whole load would carry this demand.
  await assert.rejects(shares(active, 'objectives.rto-first-write=200ms'), /region a gets 20\/s of the load/)
  await shares('objectives.rto-first-write=200ms')
})

void test('the rate that a refusal advises is that of the whole load, and is accepted', async () => {
  const demanding = ['topology.pattern=active-active', 'objectives.rto-first-write=200ms']
  const refusal = await shares(...demanding).then(String, String)
  const advised = Number(/say load\.rate >= (\d+)\/s.* with load\.rate 60\/s/.exec(refusal)?.[1])
  await shares(...demanding, `load.rate=${advised}/s`)
  await assert.rejects(shares(...demanding, `load.rate=${advised - 1}/s`), /say load\.rate/)
})

void test('in other patterns each data set gets all of it', async () => {
  assert.deepEqual(await shares('topology.more-data-sets={ stock: b }'), ['a: 60 from na,eu,ap', 'b: 60 from na,eu,ap'])
})
