// Operator commands must be decided on a fresh read of etcd.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { settingsOf } from '#test/fixtures/core-states.ts'
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import type { Region } from '#schema/topology/sites.ts'
import { EventLog } from '#util/event-log.ts'
import { createLog } from '#util/log.ts'
import { monotonicMs } from '#util/clock.ts'
import { a, c } from '#test/fixtures/layouts.ts'
import { Controller, type ControllerPorts } from './controller.ts'

const neverCalled = (): Promise<never> => Promise.reject(new Error('a refused command must make no calls'))

function portsWith(store: Pick<ControllerPorts['store'], 'read'>): ControllerPorts {
  const log = createLog('test', 'silent')
  return {
    heartbeats: { send: () => {} },
    calls: {
      provision: neverCalled,
      restore: neverCalled,
      confirm: neverCalled,
      promise: neverCalled,
      promote: neverCalled,
      original: neverCalled,
      follow: neverCalled,
      reach: neverCalled,
      drain: neverCalled,
      undrain: neverCalled,
      checkGate: neverCalled,
      freeBytes: neverCalled,
      requestPermit: neverCalled,
      givePermit: neverCalled,
      fence: neverCalled,
    },
    store: {
      claim: neverCalled,
      activate: neverCalled,
      attachLeaderKey: neverCalled,
      releaseLeaderKey: neverCalled,
      renewLease: neverCalled,
      leader: neverCalled,
      moveLeader: neverCalled,
      ...store,
    },
    publisher: { writeRegion: () => {} },
    probes: neverCalled,
    events: new EventLog('controller', a, 'orders', log),
    log,
  }
}

function recordOf(epoch: number, primary: Region): EpochRecord {
  return {
    epoch,
    owner: primary,
    incarnation: `${primary}1`,
    state: 'active',
    primary,
    previous: null,
    alone: null,
    history: [],
  }
}

void test('a command uses the current epoch record instead of the cached one', async () => {
  const records = [recordOf(1, a), recordOf(2, c)]
  const read: ControllerPorts['store']['read'] = () => {
    const [record = null] = records.splice(0, 1)
    return Promise.resolve({ askedMs: monotonicMs(), record, revision: '1', holders: [] })
  }
  const controller = new Controller(settingsOf(), portsWith({ read }))
  const before = await controller.runCommand({ kind: 'switchover', to: a }, 1000)
  assert.equal(before.reason, 'a is already the primary')
  const after = await controller.runCommand({ kind: 'switchover', to: a }, 1000)
  assert.deepEqual(after, { outcome: 'refused', epoch: 2, primary: 'c', reason: 'the agent of a is not reachable' })
})

void test('a command is refused if etcd cannot be read', async () => {
  let isReadable = true
  const read: ControllerPorts['store']['read'] = () =>
    isReadable
      ? Promise.resolve({ askedMs: monotonicMs(), record: recordOf(1, a), revision: '1', holders: [] })
      : Promise.reject(new Error('no member answers'))
  const controller = new Controller(settingsOf(), portsWith({ read }))
  assert.equal((await controller.runCommand({ kind: 'switchover', to: a }, 1000)).reason, 'a is already the primary')
  isReadable = false
  const { reason } = await controller.runCommand({ kind: 'switchover', to: a }, 1000)
  assert.equal(reason, 'etcd cannot be read, so no epoch can be taken')
})
