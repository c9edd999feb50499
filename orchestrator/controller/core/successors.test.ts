// Which region takes over under each `failover-region`, and that no policy costs WAL.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { dataSetsOf, firstOf } from '#protocol/data-set.ts'
import { type FailoverPolicy, failoverPolicy, successorsOf } from '#protocol/failover-policy.ts'
import { standardLayout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { controllerHeartbeat, failoverFrom } from '#test/fixtures/core-states.ts'
import { FailingOver } from '#test/fixtures/failing-over.ts'
import { a, ap, b, c, eu, na } from '#test/fixtures/layouts.ts'
import { timings } from './settings.ts'
import { successors } from './successors.ts'

const { regions } = standardLayout
const orders = firstOf({ home: a, regions })
const usual = { ...standardLayout, pattern: 'active-passive' } as const

suite('the order of a policy', () => {
  test('a list comes first, and what it leaves out follows', () => {
    assert.deepEqual(successorsOf([c], usual, orders, [orders]), { by: 'a list', order: [c, a, b] })
    assert.deepEqual(successorsOf([c, b], usual, orders, [orders]).order, [c, b, a])
    for (const bad of [[], [b, b], 'fastest']) assert.equal(failoverPolicy.safeParse(bad).success, false)
  })

  test('nearest goes by the clients that use the data set', () => {
    const world = { ...usual, areas: { [na]: a, [eu]: c, [ap]: c } }
    assert.deepEqual(successorsOf('nearest', world, orders, [orders]).order, [c, a, b])
    const all = dataSetsOf({ regions, home: a, 'more-data-sets': { orders2: c } })
    assert.deepEqual(successorsOf('nearest', { ...world, pattern: 'active-active' }, orders, all).order, [a, b, c])
  })

  test('capacity avoids the homes of other data sets', () => {
    const all = dataSetsOf({ regions, home: a, 'more-data-sets': { stock: b } })
    assert.deepEqual(successorsOf('capacity', usual, orders, all).order, [a, c, b])
  })

  test('capacity prefers a region whose app runs, and the old primary is last', () => {
    const run = failingOver('capacity')
    run.take({ kind: 'controller-heartbeat', heartbeat: controllerHeartbeat({ region: c }) })
    assert.deepEqual(successors(run.state, failoverFrom(a)), [c, b, a])
  })
})

/** Controller b, with commit: quorum. */
function failingOver(policy: FailoverPolicy, to: Region | null = null): FailingOver {
  const settings = { region: b, successors: successorsOf(policy, usual, orders, [orders]) }
  return new FailingOver(settings, { ...failoverFrom(a), to })
}

function promised(run: FailingOver, lsns: Readonly<Record<Region, string>>): FailingOver {
  for (const region of regions) {
    const lsn = lsns[region]
    if (lsn !== undefined) run.promise(region, lsn)
  }
  return run
}

const equal = { [b]: '0/2000', [c]: '0/2000' }

suite('who is promoted', () => {
  test("without a policy: of equals the controller's own region, and no policy is named", () => {
    const run = promised(failingOver('most-wal'), equal)
    assert.deepEqual(run.ordered('promote'), [b])
    assert.doesNotMatch(run.told('promote'), /failover-region/)
  })

  test('of equals the first choice, and the reason is told', () => {
    const run = promised(failingOver([c, b]), equal)
    assert.deepEqual(run.ordered('promote'), [c])
    assert.match(run.told('promote'), /failover-region is a list \(c, b, a\): it is the first choice/)
  })

  test('never one with less WAL for the sake of the policy', () => {
    const run = promised(failingOver([c, b]), { [b]: '0/2080', [c]: '0/2000' })
    assert.deepEqual(run.ordered('promote'), [b])
    assert.match(run.told('promote'), /: c has less WAL/)
  })

  test('a region that was asked for by name goes before the policy', () => {
    const run = promised(failingOver([c, b], b), equal)
    assert.deepEqual(run.ordered('promote'), [b])
    assert.doesNotMatch(run.told('promote'), /failover-region/)
  })
})

suite('a first choice that has not promised', () => {
  /** The fence stands at once, by b's promise and the end of the old lease. */
  function withoutC(isInSight: boolean): FailingOver {
    const policy = successorsOf([c, b], usual, orders, [orders])
    const run = new FailingOver({ region: b, successors: policy, commit: 'async', acceptDataLoss: true })
    if (isInSight) run.hear(c)
    run.read()
    run.promise(b, '0/2000')
    return run
  }

  test('is not waited for if it is dead', () => {
    const run = withoutC(false)
    assert.deepEqual(run.ordered('promote'), [b])
    assert.match(run.told('promote'), /: c has not promised/)
  })

  test('is promoted if its promise comes in a moment', () => {
    const run = withoutC(true)
    run.tick(timings.preferMs - 10)
    run.promise(c, '0/2000')
    assert.deepEqual(run.ordered('promote'), [c])
  })

  test('is waited for no longer than that', () => {
    const run = withoutC(true)
    run.tick(timings.preferMs)
    assert.deepEqual(run.ordered('promote'), [b])
  })
})
