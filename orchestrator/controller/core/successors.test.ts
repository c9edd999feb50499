// Tests the `failover-region` policies. None may choose a node with less WAL.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { dataSetsOf, builtInDataSet } from '#services/shared/reference/data-set.ts'
import { type FailoverPolicy, failoverPolicy, successorsOf } from '#services/shared/reference/failover-policy.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { controllerHeartbeat, failoverFrom } from '#test/fixtures/core-states.ts'
import { FailoverFixture } from '#test/fixtures/failing-over.ts'
import { a, ap, b, c, eu, na } from '#test/fixtures/layouts.ts'
import { timings } from './settings.ts'
import { successors } from './successors.ts'

const { regions } = standardLayout
const orders = builtInDataSet({ home: a, regions })
const defaultLayout = { ...standardLayout, pattern: 'active-passive' } as const

suite('the order of a policy', () => {
  test('listed regions come first, followed by the others', () => {
    assert.deepEqual(successorsOf([c], defaultLayout, orders, [orders]), { by: 'a list', order: [c, a, b] })
    assert.deepEqual(successorsOf([c, b], defaultLayout, orders, [orders]).order, [c, b, a])
    for (const bad of [[], [b, b], 'fastest']) assert.equal(failoverPolicy.safeParse(bad).success, false)
  })

  test('nearest ranks by the clients that use the data set', () => {
    const world = { ...defaultLayout, areas: { [na]: a, [eu]: c, [ap]: c } }
    assert.deepEqual(successorsOf('nearest', world, orders, [orders]).order, [c, a, b])
    const all = dataSetsOf({ regions, home: a, 'more-data-sets': { orders2: c } })
    assert.deepEqual(successorsOf('nearest', { ...world, pattern: 'active-active' }, orders, all).order, [a, b, c])
  })

  test('capacity avoids the homes of other data sets', () => {
    const all = dataSetsOf({ regions, home: a, 'more-data-sets': { stock: b } })
    assert.deepEqual(successorsOf('capacity', defaultLayout, orders, all).order, [a, c, b])
  })

  test('capacity prefers a region whose app runs, and the old primary is last', () => {
    const run = failingOver('capacity')
    run.take({ kind: 'controller-heartbeat', heartbeat: controllerHeartbeat({ region: c }) })
    assert.deepEqual(successors(run.state, failoverFrom(a)), [c, b, a])
  })
})

/** Controller b, with commit: quorum. */
function failingOver(policy: FailoverPolicy, to: Region | null = null): FailoverFixture {
  const settings = { region: b, successors: successorsOf(policy, defaultLayout, orders, [orders]) }
  return new FailoverFixture(settings, { ...failoverFrom(a), to })
}

function promised(run: FailoverFixture, lsns: Readonly<Record<Region, string>>): FailoverFixture {
  for (const region of regions) {
    const lsn = lsns[region]
    if (lsn !== undefined) run.promise(region, lsn)
  }
  return run
}

const equal = { [b]: '0/2000', [c]: '0/2000' }

suite('the choice of the new primary', () => {
  test("without a policy, a tie goes to the controller's own region", () => {
    const run = promised(failingOver('most-wal'), equal)
    assert.deepEqual(run.commandedRegions('promote'), [b])
    assert.doesNotMatch(run.eventReasons('promote'), /failover-region/)
  })

  test('a tie goes to the first choice of the policy, and the event explains why', () => {
    const run = promised(failingOver([c, b]), equal)
    assert.deepEqual(run.commandedRegions('promote'), [c])
    assert.match(run.eventReasons('promote'), /failover-region is a list \(c, b, a\): it is the first choice/)
  })

  test('the policy never selects a node with less WAL', () => {
    const run = promised(failingOver([c, b]), { [b]: '0/2080', [c]: '0/2000' })
    assert.deepEqual(run.commandedRegions('promote'), [b])
    assert.match(run.eventReasons('promote'), /: c has less WAL/)
  })

  test('an explicit target overrides the policy', () => {
    const run = promised(failingOver([c, b], b), equal)
    assert.deepEqual(run.commandedRegions('promote'), [b])
    assert.doesNotMatch(run.eventReasons('promote'), /failover-region/)
  })
})

suite('a first choice that has not promised', () => {
  /** b's promise and the expiry of the old lease establish the fence immediately. */
  function withoutC(isReachable: boolean): FailoverFixture {
    const policy = successorsOf([c, b], defaultLayout, orders, [orders])
    const run = new FailoverFixture({ region: b, successors: policy, commit: 'async', acceptDataLoss: true })
    if (isReachable) run.receiveAgentHeartbeat(c)
    run.read()
    run.promise(b, '0/2000')
    return run
  }

  test('is not waited for if it is dead', () => {
    const run = withoutC(false)
    assert.deepEqual(run.commandedRegions('promote'), [b])
    assert.match(run.eventReasons('promote'), /: c has not promised/)
  })

  test('is promoted if its promise arrives within preferMs', () => {
    const run = withoutC(true)
    run.tick(timings.preferMs - 10)
    run.promise(c, '0/2000')
    assert.deepEqual(run.commandedRegions('promote'), [c])
  })

  test('is skipped after preferMs', () => {
    const run = withoutC(true)
    run.tick(timings.preferMs)
    assert.deepEqual(run.commandedRegions('promote'), [b])
  })
})
