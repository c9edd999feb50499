// Cold standby: when a region is started and restored, and which one.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import type { Region } from '#protocol/sites.ts'
import { failoverFrom } from '#test/fixtures/core-states.ts'
import { FailingOver } from '#test/fixtures/failing-over.ts'
import { a, b, c, w } from '#test/fixtures/layouts.ts'
import { type Settings, timings } from './settings.ts'

const pace = timings.restorePaceMs
const cold: Partial<Settings> = { region: b, pattern: 'cold-standby', commit: 'async' }

function refuse(run: FailingOver, region: Region, promised: number | null = 4): void {
  run.take({ kind: 'restore-reply', epoch: 4, region, outcome: { promised, reason: 'no backup' } })
}

suite('restoring a region', () => {
  test('only cold standby restores', () => {
    const run = new FailingOver({ ...cold, pattern: 'pilot-light' })
    run.tick(pace, c)
    assert.deepEqual(run.ordered('provision'), [])
  })

  test('nothing is started while a node with data is in sight', () => {
    const run = new FailingOver(cold)
    run.hear(c)
    run.tick(timings.reachableMs, c)
    assert.deepEqual(run.ordered('provision'), [])
    run.tick(1, c)
    assert.deepEqual(run.ordered('provision'), [b])
    assert.match(run.told('restore'), /No node with data is in sight: b is restored/)
  })

  test('no order is given before a read that is newer than the disk', () => {
    const run = new FailingOver(cold)
    run.hear(b, { empty: true })
    run.tick(pace, c)
    assert.deepEqual([run.ordered('restore'), run.did('read-record')], [[], true])
    run.read()
    run.tick(pace, c)
    assert.deepEqual(run.ordered('restore'), [b])
    run.hear(b, { empty: true, disk: 'another' })
    run.tick(pace, c)
    assert.deepEqual(run.ordered('restore'), [])
  })

  test('the first choice of the policy is restored, unless its controller is silent', () => {
    const settings = { ...cold, successors: { by: 'a list', order: [c, b, a] } } as const
    const [alive, dead] = [new FailingOver(settings), new FailingOver(settings)]
    alive.tick(pace, c)
    dead.tick(pace)
    assert.deepEqual([alive.ordered('provision'), dead.ordered('provision')], [[c], [b]])
    assert.match(dead.told('restore'), /: c is not in sight/)
  })

  test('a witness is not restored, even if it is asked for', () => {
    const goal = failoverFrom(a)
    assert.ok(goal.kind === 'failover')
    const run = new FailingOver({ ...cold, regions: [a, b], electorate: [a, b, w] }, { ...goal, to: w })
    run.tick(pace, w)
    assert.deepEqual(run.ordered('provision'), [b])
  })

  test('a region that fails leaves it to the next; after the last one all are tried again later', () => {
    const run = new FailingOver(cold)
    run.tick(pace, a, c)
    refuse(run, b)
    assert.match(run.told('restore-failed'), /b can't be restored: no backup/)
    run.tick(pace, a, c)
    assert.deepEqual(run.ordered('provision'), [c])
    refuse(run, c)
    for (const afterMs of [pace, timings.restoreAgainMs - 1]) {
      run.tick(afterMs, a, c)
      assert.deepEqual(run.ordered('provision'), [])
    }
    run.tick(1, a, c)
    assert.deepEqual(run.ordered('provision'), [b])
  })

  test('an order without an answer is repeated; a higher promise ends the attempt', () => {
    const run = new FailingOver(cold)
    run.tick(pace, c)
    refuse(run, b, null)
    run.tick(pace, c)
    assert.deepEqual(run.ordered('provision'), [b])
    refuse(run, b, 5)
    assert.equal(run.state.move, null)
  })

  test('an old primary that returns meanwhile is promoted, and no restore is ordered any more', () => {
    const run = new FailingOver(cold)
    run.hear(b, { empty: true })
    run.read()
    run.tick(pace, c)
    assert.deepEqual(run.ordered('restore'), [b])
    run.hear(a)
    run.tick(pace, a, c)
    assert.deepEqual(run.ordered('restore'), [])
    run.promise(a, '0/3000', { begun: 3 })
    run.tick(timings.asyncGatherMs, a, c)
    assert.deepEqual(run.ordered('promote'), [a])
  })
})

void test('a planned move whose nodes with data are all gone becomes a failover, and restores', () => {
  const run = new FailingOver(cold, { kind: 'switchover', from: a, to: a, why: 'orphan', request: null })
  run.hear(a)
  run.tick(pace, c)
  assert.equal(run.state.move?.goal.kind, 'switchover')
  run.tick(timings.reachableMs, c)
  assert.equal(run.state.move?.goal.kind, 'failover')
  run.tick(pace, c)
  assert.deepEqual(run.ordered('provision'), [b])
})

/** a has lost its disk, and its backup ends at 0/2000. */
function promiseRestored(run: FailingOver): void {
  run.hear(a, { disk: 'new', position: { epoch: 3, lsn: '0/2000' } })
  run.promise(a, '0/2000', { disk: 'new', begun: 0 })
}

suite('an old primary that was restored', () => {
  for (const [maxLossMs, promoted] of [
    [500, []],
    [5000, [a]],
  ] as const)
    test(`is judged by what it lacks: 2 s, where ${maxLossMs} ms are allowed`, () => {
      const run = new FailingOver({ ...cold, maxLossMs })
      for (const lsn of ['0/2000', '0/3000']) {
        run.hear(a, { state: 'primary', position: { epoch: 3, lsn } })
        for (let leftMs = 2000; leftMs > 0; leftMs -= 25) run.tick(25, c)
      }
      promiseRestored(run)
      assert.deepEqual(run.ordered('promote'), promoted)
      assert.match(run.told('promote') + run.told('refused'), /the loss window is 2000 ms/)
    })

  test('does not tell a controller that has just started where its lost WAL ended', () => {
    const run = new FailingOver(cold)
    promiseRestored(run)
    assert.match(run.told('refused'), /of unknown length/)
  })
})
