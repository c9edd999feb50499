// Restoring an empty node: preconditions, cancellation and status reporting.
import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { setImmediate as settled } from 'node:timers/promises'
import type { History } from '#services/shared/reference/epoch.ts'
import { runProcedure, type CommandHandlers } from '#services/shared/procedure.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { type AssignedRole, type PersistedState, newDisk } from './decisions.ts'
import type { NodeCommands, NodePorts, ServerState, Steps } from './node-commands.ts'
import { NodeSteps } from './node-steps.ts'
import { decideRestore } from './restoring.ts'

const command = { epoch: 4, disk: 'disk', isRequested: false }
const history: History = [{ epoch: 3, startLsn: '0/1000' }]
const nothing = (): void => {}

function decided(
  persisted: Partial<PersistedState>,
  commit: 'async' | 'quorum' = 'async',
  role: AssignedRole = { kind: 'none' },
): string {
  const view = { region: b, persisted: { ...newDisk('disk'), promised: 4, ...persisted }, role, endLsn: null }
  return decideRestore(view, command, commit).kind
}

void test('a restore requires commit: async, a current epoch, the right disk, and a node without data or a role', () => {
  assert.equal(decided({}), 'restore')
  assert.equal(decided({ promised: 3 }), 'adopt')
  assert.equal(decided({ empty: false }), 'whole')
  assert.equal(decided({}, 'quorum'), 'refuse')
  assert.equal(decided({ promised: 5 }), 'refuse')
  assert.equal(decided({ disk: 'another' }), 'refuse')
  assert.equal(decided({}, 'async', { kind: 'follower', epoch: 4, primary: a }), 'refuse')
})

/** A node with instantaneous I/O, except that the test completes restores and base backups never finish. */
class Node {
  readonly steps: NodeSteps<AbortSignal>
  readonly restores: { readonly signal: AbortSignal; readonly end: (outcome: History | Error) => void }[] = []
  #server: ServerState = 'stopped'
  #endLsn = '0/100'
  #woken = Promise.withResolvers<void>()

  constructor(persisted: Partial<PersistedState> = {}) {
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
    const noOps = { cutStream: nothing, forgetStream: nothing, reload: nothing, changed: nothing }
    const all = { ...ports, ...noOps, note: nothing, decided: nothing } as NodePorts<AbortSignal>
    this.steps = new NodeSteps(all, { ...newDisk('disk'), ...persisted }, 'async')
  }

  /** Runs the steps and waits for background work to settle. */
  async run<Result>(steps: Steps<AbortSignal, Result>): Promise<Result> {
    const commands: Partial<CommandHandlers<NodeCommands<AbortSignal>>> = {
      save: nothing,
      configure: nothing,
      ready: nothing,
      awaitNoReceiver: nothing,
      start: () => void (this.#server = 'up'),
      stop: () => void (this.#server = 'stopped'),
      findEndOfWal: () => this.#endLsn,
      isReachablePrimary: () => true,
      baseBackup: () => new Promise(nothing),
      restoreBackup: (signal) => this.#restore(signal),
      until: async (condition) => {
        while (!condition()) await this.#woken.promise
      },
    }
    const result = await runProcedure(steps, commands as CommandHandlers<NodeCommands<AbortSignal>>)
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

/** A node that is restoring, after a promise in which it reported the position of its empty cluster. */
async function restoring(): Promise<Node> {
  const node = new Node()
  await node.run(node.steps.boot())
  const { empty, position } = await node.run(node.steps.promise(4))
  assert.deepEqual([empty, position], [true, { epoch: 0, lsn: '0/100' }])
  assert.deepEqual(await node.run(node.steps.restore(command)), { isDone: false })
  return node
}

suite('a node that is restored', () => {
  test('reports no position during the restore, and the position of the backup afterwards', async () => {
    const node = await restoring()
    const meanwhile = await node.run(node.steps.promise(4))
    assert.deepEqual([meanwhile.consistent, meanwhile.position, node.steps.positionFrom('0/100')], [false, null, null])
    await node.endRestore(history)
    const { consistent, empty, position } = await node.run(node.steps.promise(4))
    assert.deepEqual([consistent, empty, position], [true, false, { epoch: 3, lsn: '0/2000' }])
  })

  test('can replace an interrupted rewind, and resets its last started epoch', async () => {
    const node = new Node({ empty: false, begun: 3, promised: 4, incomplete: { epoch: 4, primary: c } })
    assert.deepEqual(await node.run(node.steps.restore(command)), { isDone: false })
    await node.endRestore(history)
    const { position, begun } = await node.run(node.steps.promise(4))
    assert.deepEqual([position, begun], [{ epoch: 3, lsn: '0/2000' }, 0])
  })

  test('restores only once if the command is repeated', async () => {
    const node = await restoring()
    assert.deepEqual(await node.run(node.steps.restore(command)), { isDone: false })
    await node.endRestore(history)
    assert.deepEqual(await node.run(node.steps.restore({ ...command, epoch: 5 })), { isDone: true })
    assert.equal(node.restores.length, 1)
  })

  test('reports a failure once, has no position, and retries on the next command', async () => {
    const node = await restoring()
    await node.endRestore(new Error('no backup'))
    await assert.rejects(node.run(node.steps.restore(command)), { name: 'Refused', message: 'no backup' })
    assert.equal((await node.run(node.steps.promise(4))).position, null)
    await node.run(node.steps.restore(command))
    assert.equal(node.restores.length, 2)
  })

  test('cancels the restore for a higher promise without reporting a failure', async () => {
    const node = await restoring()
    const { empty, position } = await node.run(node.steps.promise(5))
    assert.deepEqual([node.restores[0]?.signal.aborted, empty, position], [true, true, null])
    await assert.rejects(node.run(node.steps.restore(command)), /below the promised epoch 5/)
    assert.deepEqual(await node.run(node.steps.restore({ ...command, epoch: 5 })), { isDone: false })
  })

  test('cancels the restore for a follow command and copies the primary', async () => {
    const node = await restoring()
    const follow = { ...command, primary: a, history: [...history, { epoch: 4, startLsn: '0/3000' }], ahead: false }
    assert.equal(await node.run(node.steps.follow(follow)), 'basebackup')
    assert.equal(node.restores[0]?.signal.aborted, true)
  })
})
