import assert from 'node:assert/strict'
import { test } from 'node:test'
import { copyMappedApp, expectExit } from '#test/rigs/mapped-app.ts'
import { describeRows } from '#test/rigs/map-rows.ts'

void test("the shop's timeouts improve its map, and removing them fails the gate", async (context) => {
  const { stack, map, readLatest } = copyMappedApp(context, 'examples/apps', 'shop/topology.yaml')
  const silent = ['--case', 'app-cache-silent,app-rates-silent']
  const timeouts = ['--set', 'environment.TIMEOUTS=yes', '--recreate', '--yes']
  await expectExit(0, 'up', ...stack)

  // Without timeouts, the worker waits forever on the connection to its lost broker.
  const first = await expectExit(1, ...map, ...silent, '--case', 'app-cache-reset,worker-broker-silent', '--save')
  assert.deepEqual(
    readLatest()
      .map!.discovery.edges.map(({ caller, callee, port }) => `${caller} ${callee}:${port}`)
      .toSorted(),
    [
      'app broker:6379',
      'app cache:6379',
      'app db:5432',
      'app rates:8000',
      'app rates:8125',
      'worker broker:6379',
      'worker db:5432',
    ],
  )
  assert.match(
    first,
    /\d\. When app's cache is silent, every request hangs, although write, ping and checkout never use/,
  )
  assert.match(first, /django-redis in app.*SOCKET_TIMEOUT/)
  assert.match(first, /worker is stuck/)

  await expectExit(0, ...map, ...silent, ...timeouts, '--save')
  // A cell is slow if enough of its few requests came before the circuit breaker opened.
  const [cache, rates] = describeRows(readLatest())
  assert.match(cache!, /^silent: pass, ok ok (ok|slow) ok ok$/)
  assert.match(rates!, /^silent: pass, ok ok ok (ok|slow) ok$/)

  const reverted = await expectExit(1, ...map, ...silent, '--recreate', '--yes')
  assert.match(reverted, /no-worse-cell In app-cache-silent[^.]*"ok" to "hangs"/)
  assert.match(reverted, /no-worse-cell In [^.]*app-rates-silent[^.]*"ok" to "hangs"/)
})

void test('the jobs that a stuck worker had fetched do not remain in the queue for the next case', async (context) => {
  const { map, readLatest } = copyMappedApp(context, 'examples/apps', 'shop/topology.yaml')
  await expectExit(1, ...map, '--case', 'worker-db-silent,app-broker-slow')
  assert.deepEqual(
    readLatest().cases!.flatMap(({ name, status }) => (status === 'not-selected' ? [] : `${name} ${status}`)),
    ['worker-db-silent fail', 'app-broker-slow pass'],
  )
})
