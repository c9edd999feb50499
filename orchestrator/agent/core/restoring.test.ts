// The restore of an empty node: who may order it, what ends it, and what the node tells meanwhile.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { setImmediate as settled } from 'node:timers/promises'
import type { History } from '#protocol/epoch.ts'
import { carryOut, type Performer } from '#runtime/procedure.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { type Duty, type Kept, newDisk } from './decisions.ts'
import type { NodeCommands, NodePorts, ServerState, Steps } from './node-commands.ts'
import { NodeSteps } from './node-steps.ts'
import { decideRestore } from './restoring.ts'

const order = { epoch: 4, disk: 'disk' }
const history: History = [{ epoch: 3, startLsn: '0/1000' }]
const nothing = (): void => {}

function decided(kept: Partial<Kept>, commit: 'async' | 'quorum' = 'async', duty: Duty = { kind: 'none' }): string {
  const view = { region: b, kept: { ...newDisk('disk'), promised: 4, ...kept }, duty, endLsn: null }
  return decideRestore(view, order, commit).kind
}

void test('a restore needs commit: async, an epoch that stands, the right disk, and a node without data or duty', () => {
  assert.equal(decided({}), 'restore')
  assert.equal(decided({ promised: 3 }), 'adopt')
  assert.equal(decided({ empty: false }), 'whole')
  assert.equal(decided({}, 'quorum'), 'refuse')
  assert.equal(decided({ promised: 5 }), 'refuse')
  assert.equal(decided({ disk: 'another' }), 'refuse')
  assert.equal(decided({}, 'async', { kind: 'follower', epoch: 4, primary: a }), 'refuse')
})

/** A node whose commands end at once, but for copies: the test ends a restore, and a base backup never ends. */
class Node {
  readonly steps: NodeSteps<AbortSignal>
  readonly restores: { readonly signal: AbortSignal; readonly end: (outcome: History | Error) => void }[] = []
  #server: ServerState = 'stopped'
  #endLsn = '0/100'
  #woken = Promise.withResolvers<void>()

  constructor(kept: Partial<Kept> = {}) {
    const ports: Partial<NodePorts<AbortSignal>> = {
      regions: [a, b, c],
      region: b,
      serverState: () => this.#server,
      newStop: () => new AbortController(),
      begin: (steps) => void this.run(steps),
      wake: () => {
        this.#woken.resolve()
        this.#woken = Promise.withResolvers()
      },
    }
    const told = { cutStream: nothing, forgetStream: nothing, reload: nothing, changed: nothing }
    const all = { ...ports, ...told, note: nothing, decided: nothing } as NodePorts<AbortSignal>
    this.steps = new NodeSteps(all, { ...newDisk('disk'), ...kept }, 'async')
  }

  /** Returns once all that it has begun rests. */
  async run<Result>(steps: Steps<AbortSignal, Result>): Promise<Result> {
    const commands: Partial<Performer<NodeCommands<AbortSignal>>> = {
      save: nothing,
      configure: nothing,
      ready: nothing,
      awaitNoReceiver: nothing,
      start: () => void (this.#server = 'up'),
      stop: () => void (this.#server = 'stopped'),
      findEndOfWal: () => this.#endLsn,
      seesPrimary: () => true,
      baseBackup: () => new Promise(nothing),
      restoreBackup: (signal) => this.#restore(signal),
      until: async (condition) => {
        while (!condition()) await this.#woken.promise
      },
    }
    const result = await carryOut(steps, commands as Performer<NodeCommands<AbortSignal>>)
    await settled()
    return result
  }

  async #restore(signal: AbortSignal): Promise<History> {
    const outcome = await new Promise<History | Error>((end) => {
      this.restores.push({ signal, end })
      signal.addEventListener('abort', () => end(signal.reason as Error))
    })
    if (outcome instanceof Error) throw outcome
    this.#endLsn = '0/2000'
    return outcome
  }

  async endRestore(outcome: History | Error): Promise<void> {
    this.restores.at(-1)?.end(outcome)
    await settled()
  }
}

/** It has promised, and so knows where the WAL of its empty cluster ends. */
async function restoring(): Promise<Node> {
  const node = new Node()
  await node.run(node.steps.boot())
  const { empty, position } = await node.run(node.steps.promise(4))
  assert.deepEqual([empty, position], [true, { epoch: 0, lsn: '0/100' }])
  assert.deepEqual(await node.run(node.steps.restore(order)), { isDone: false })
  return node
}

suite('a node that is restored', () => {
  test('tells no position meanwhile, and then that of the backup, never that of its empty cluster', async () => {
    const node = await restoring()
    const meanwhile = await node.run(node.steps.promise(4))
    assert.deepEqual([meanwhile.consistent, meanwhile.position, node.steps.positionFrom('0/100')], [false, null, null])
    await node.endRestore(history)
    const { consistent, empty, position } = await node.run(node.steps.promise(4))
    assert.deepEqual([consistent, empty, position], [true, false, { epoch: 3, lsn: '0/2000' }])
  })

  test('may be what a broken-off rewind has left; no epoch that it began is on it afterwards', async () => {
    const node = new Node({ empty: false, begun: 3, promised: 4, incomplete: { epoch: 4, primary: c } })
    assert.deepEqual(await node.run(node.steps.restore(order)), { isDone: false })
    await node.endRestore(history)
    const { position, begun } = await node.run(node.steps.promise(4))
    assert.deepEqual([position, begun], [{ epoch: 3, lsn: '0/2000' }, 0])
  })

  test('is restored once, however often it is ordered', async () => {
    const node = await restoring()
    assert.deepEqual(await node.run(node.steps.restore(order)), { isDone: false })
    await node.endRestore(history)
    assert.deepEqual(await node.run(node.steps.restore({ ...order, epoch: 5 })), { isDone: true })
    assert.equal(node.restores.length, 1)
  })

  test('tells a failure once, stays without weight, and tries again at the next order', async () => {
    const node = await restoring()
    await node.endRestore(new Error('no backup'))
    await assert.rejects(node.run(node.steps.restore(order)), { name: 'Refused', message: 'no backup' })
    assert.equal((await node.run(node.steps.promise(4))).position, null)
    await node.run(node.steps.restore(order))
    assert.equal(node.restores.length, 2)
  })

  test('gives up for a higher promise, which is no failure', async () => {
    const node = await restoring()
    const { empty, position } = await node.run(node.steps.promise(5))
    assert.deepEqual([node.restores[0]?.signal.aborted, empty, position], [true, true, null])
    await assert.rejects(node.run(node.steps.restore(order)), /expected epoch 5 or above/)
    assert.deepEqual(await node.run(node.steps.restore({ ...order, epoch: 5 })), { isDone: false })
  })

  test('gives up for an order to follow, and copies the primary', async () => {
    const node = await restoring()
    const follow = { ...order, primary: a, history: [...history, { epoch: 4, startLsn: '0/3000' }], ahead: false }
    assert.equal(await node.run(node.steps.follow(follow)), 'basebackup')
    assert.equal(node.restores[0]?.signal.aborted, true)
  })
})
