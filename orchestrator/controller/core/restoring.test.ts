// Cold standby: when a region is started and restored, and which one.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { failoverFrom } from '#test/fixtures/core-states.ts'
import { FailoverFixture } from '#test/fixtures/failing-over.ts'
import { a, b, c, w } from '#test/fixtures/layouts.ts'
import { type Settings, timings } from './settings.ts'

const pace = timings.restorePaceMs
const cold: Partial<Settings> = { region: b, pattern: 'cold-standby', commit: 'async' }

function refuse(run: FailoverFixture, region: Region, promised: number | null = 4): void {
  run.take({ kind: 'restore-reply', epoch: 4, region, outcome: { promised, reason: 'no backup' } })
}

suite('restoring a region', () => {
  test('only cold standby restores automatically', () => {
    const run = new FailoverFixture({ ...cold, pattern: 'pilot-light' })
    run.tick(pace, c)
    assert.deepEqual(run.commandedRegions('provision'), [])
  })

  test('nothing is started while a node with data is reachable', () => {
    const run = new FailoverFixture(cold)
    run.receiveAgentHeartbeat(c)
    run.tick(timings.reachableMs, c)
    assert.deepEqual(run.commandedRegions('provision'), [])
    run.tick(1, c)
    assert.deepEqual(run.commandedRegions('provision'), [b])
    assert.match(run.eventReasons('restore'), /No node with data is reachable: restoring b/)
  })

  test('the restore command waits for a read of the record that is newer than the disk', () => {
    const run = new FailoverFixture(cold)
    run.receiveAgentHeartbeat(b, { empty: true })
    run.tick(pace, c)
    assert.deepEqual([run.commandedRegions('restore'), run.did('read-record')], [[], true])
    run.read()
    run.tick(pace, c)
    assert.deepEqual(run.commandedRegions('restore'), [b])
    run.receiveAgentHeartbeat(b, { empty: true, disk: 'another' })
    run.tick(pace, c)
    assert.deepEqual(run.commandedRegions('restore'), [])
  })

  test('a witness is not restored, even if it is the requested target', () => {
    const goal = failoverFrom(a)
    assert.ok(goal.kind === 'failover')
    const run = new FailoverFixture({ ...cold, regions: [a, b], electorate: [a, b, w] }, { ...goal, to: w })
    run.tick(pace, w)
    assert.deepEqual(run.commandedRegions('provision'), [b])
  })

  test('a failed restore moves on to the next region, and all are retried after a delay', () => {
    const run = new FailoverFixture(cold)
    run.tick(pace, a, c)
    refuse(run, b)
    assert.match(run.eventReasons('restore-failed'), /b can't be restored: no backup/)
    run.tick(pace, a, c)
    assert.deepEqual(run.commandedRegions('provision'), [c])
    refuse(run, c)
    for (const afterMs of [pace, timings.restoreRetryMs - 1]) {
      run.tick(afterMs, a, c)
      assert.deepEqual(run.commandedRegions('provision'), [])
    }
    run.tick(1, a, c)
    assert.deepEqual(run.commandedRegions('provision'), [b])
  })

  test('a region whose node does not start is given up', () => {
    const run = new FailoverFixture(cold)
    run.tick(pace, c)
    run.take({ kind: 'provision-reply', epoch: 4, region: b, outcome: { stage: 'done' } })
    run.tick(timings.restoreSilentMs + 1, c)
    run.tick(pace, c)
    assert.deepEqual(run.commandedRegions('provision'), [c])
  })

  test('a command without a response is repeated; a higher promise ends the attempt', () => {
    const run = new FailoverFixture(cold)
    run.tick(pace, c)
    refuse(run, b, null)
    run.tick(pace, c)
    assert.deepEqual(run.commandedRegions('provision'), [b])
    refuse(run, b, 5)
    assert.equal(run.state.move, null)
  })

  test('an old primary that returns during the restore is promoted instead', () => {
    const run = new FailoverFixture(cold)
    run.receiveAgentHeartbeat(b, { empty: true })
    run.read()
    run.tick(pace, c)
    assert.deepEqual(run.commandedRegions('restore'), [b])
    run.receiveAgentHeartbeat(a)
    run.tick(pace, a, c)
    assert.deepEqual(run.commandedRegions('restore'), [])
    run.promise(a, '0/3000', { begun: 3 })
    run.tick(timings.asyncGatherMs, a, c)
    assert.deepEqual(run.commandedRegions('promote'), [a])
  })
})

void test('a switchover that loses all nodes with data becomes a failover and restores', () => {
  const run = new FailoverFixture(cold, {
    kind: 'switchover',
    from: a,
    to: a,
    why: 'orphan',
    request: null,
    standbys: [],
    rollback: null,
  })
  run.receiveAgentHeartbeat(a)
  run.tick(pace, c)
  assert.equal(run.state.move?.goal.kind, 'switchover')
  run.tick(timings.reachableMs, c)
  assert.equal(run.state.move?.goal.kind, 'failover')
  run.tick(pace, c)
  assert.deepEqual(run.commandedRegions('provision'), [b])
})

/** a has lost its disk, and its backup ends at 0/2000. */
function promiseRestored(run: FailoverFixture): void {
  run.receiveAgentHeartbeat(a, { disk: 'new', position: { epoch: 3, lsn: '0/2000' } })
  run.promise(a, '0/2000', { disk: 'new', begun: 0 })
}

suite('an old primary that was restored', () => {
  for (const [maxLossMs, promoted] of [
    [500, []],
    [5000, [a]],
  ] as const)
    test(`is subject to the data-loss check: 2 s lost, ${maxLossMs} ms allowed`, () => {
      const run = new FailoverFixture({ ...cold, maxLossMs })
      for (const lsn of ['0/2000', '0/3000']) {
        run.receiveAgentHeartbeat(a, { state: 'primary', position: { epoch: 3, lsn } })
        for (let leftMs = 2000; leftMs > 0; leftMs -= 25) run.tick(25, c)
      }
      promiseRestored(run)
      assert.deepEqual(run.commandedRegions('promote'), promoted)
      assert.match(run.eventReasons('promote') + run.eventReasons('refused'), /the loss window is 2000 ms/)
    })

  test('has an unknown loss window for a controller that has just started', () => {
    const run = new FailoverFixture(cold)
    promiseRestored(run)
    assert.match(run.eventReasons('refused'), /of unknown length/)
  })
})

suite('an operator restores lost disks', () => {
  const command = {
    kind: 'failover',
    request: 'x',
    to: null,
    acceptDataLoss: true,
    restore: true,
  } as const

  function requested(...nodes: readonly Region[]): FailoverFixture {
    const run = new FailoverFixture({ region: b })
    run.now += timings.restoreSilentMs
    for (const region of nodes) {
      run.receiveAgentHeartbeat(region, { empty: true })
      run.promise(region, '0/9000', { empty: true, restoredIn: 3 })
    }
    run.read()
    run.take(command)
    run.tick(1)
    return run
  }

  test('only a node restored in this epoch is promoted, even if an earlier restore went further', () => {
    const run = requested(a, b, c)
    assert.deepEqual(run.commandedRegions('restore'), [a])
    run.promise(a, '0/2000', { empty: true, restoredIn: 4 })
    assert.deepEqual(run.commandedRegions('promote'), [a])
  })

  test('an unreachable node fails the command', () => {
    assert.match(requested(a, b).eventReasons('refused'), /c may have newer data/)
  })

  test('the command fails if no node can be restored, and is repeated in a new epoch', () => {
    const run = requested(a, b, c)
    for (const region of [a, b, c]) {
      run.tick(pace)
      refuse(run, region)
    }
    assert.match(run.eventReasons('refused'), /no backup/)
    run.receiveAgentHeartbeat(a, { empty: true })
    run.take(command)
    assert.ok(run.did('claim'))
  })
})
