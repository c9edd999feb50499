// A gate without its dependencies. test/integration/gate.test.ts uses real ones.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createLog } from '#util/log.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { ordersDataSet } from '#test/fixtures/reference-layouts.ts'
import { Gate } from './gate.ts'

const nobody = (): Promise<never> => Promise.reject(new Error('unreachable'))

void test('a leaving gate is not ready for reads unless its region becomes the write region', async (context) => {
  const gate = new Gate({
    region: b,
    others: [a],
    dataSet: ordersDataSet,
    commit: 'quorum',
    token: 'token',
    log: createLog('gate', 'silent'),
    openPostgres: nobody,
    openKafka: nobody,
    kafka: 'kafka.invalid:1',
    redis: 'redis.invalid:1',
    bridge: () => 'bridge.invalid:1',
    gate: () => 'gate.invalid:1',
    app: 'app.invalid:1',
    onStateChange: () => {},
  })
  context.after(() => gate.stop())
  const isLeaving = (): boolean => gate.readyForReads().reason.includes('scaled down')
  assert.equal(isLeaving(), false)
  const headers = { authorization: 'Bearer token' }
  await gate.controlListener.inject({ method: 'POST', url: '/leave', headers, payload: { forMs: 3_600_000 } })
  assert.deepEqual([gate.readyForReads().state, isLeaving()], ['none', true])
  gate.takeWriteRegion({ dataSet: 'orders', epoch: 2, region: b })
  assert.equal(isLeaving(), false)
})
