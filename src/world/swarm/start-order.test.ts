import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ContainerFacts } from '#schema/topology/service.ts'
import { startableServices } from './start-order.ts'

const db = { site: null, service: 'db', id: '', name: '', image: '', failoverRole: null, networks: [] }
const after = (condition: string, facts: Partial<ContainerFacts>, required = true): readonly string[] =>
  startableServices(
    new Map(
      Object.entries({
        app: { depends_on: { db: { condition, required } } },
        sidecar: { network_mode: 'service:app' },
      }),
    ),
    [{ ...db, state: 'running', ...facts }],
  )

void test('a service waits for the condition of a dependency, and a guest for the owner of its namespace', () => {
  assert.deepEqual(after('service_healthy', { health: 'starting' }), [])
  assert.deepEqual(after('service_healthy', { state: 'restarting' }), [])
  assert.deepEqual(after('service_completed_successfully', {}), [])
  assert.deepEqual(after('service_started', { health: 'starting' }), ['app'])
  assert.deepEqual(after('service_healthy', { health: 'healthy' }), ['app'])
  assert.deepEqual(after('service_completed_successfully', { state: 'exited', exitCode: 0 }), ['app'])
})

void test('a dependency that can no longer meet its condition is an error, unless it is optional', () => {
  assert.deepEqual(after('service_healthy', { health: 'unhealthy' }, false), ['app'])
  for (const facts of [{ health: 'unhealthy' }, {}, { state: 'exited', exitCode: 0 }] as const)
    assert.throws(() => after('service_healthy', facts), /db does not meet the condition service_healthy/)
  assert.throws(() => after('service_completed_successfully', { state: 'exited', exitCode: 1 }), /db does not meet/)
})
