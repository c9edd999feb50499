import assert from 'node:assert/strict'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { agentStatus } from '#schema/steering/agent.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { loadSteeringConfig } from '#util/config.ts'
import { a, b, na } from '#test/fixtures/layouts.ts'
import { steeringVariables } from '#test/rigs/steering-rig.ts'
import { SteeringAgent } from './agent.ts'

async function start(t: TestContext, folder: string) {
  const config = { ...loadSteeringConfig(steeringVariables({ site: na, steering: 'glb' }))!, logLevel: 'error' }
  const agent = new SteeringAgent('glb', config, 'token', join(folder, 'traffic.json'))
  await agent.serve(() => ({}), 0)
  t.after(() => agent.control.close())
  return async (method: 'GET' | 'PUT' | 'POST' | 'DELETE', url: string, body?: object) => {
    const headers = { authorization: 'Bearer token' }
    return agentStatus.parse((await agent.control.inject({ method, url, headers, ...(body && { body }) })).json())
  }
}

test('an agent keeps the newest overrides across a restart', async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'agent-'))
  const call = await start(t, folder.path)
  await call('PUT', '/traffic', { version: '10', shifts: {}, drained: [a] })
  await call('PUT', '/traffic', { version: '9', shifts: {}, drained: [b] })
  const restarted = await start(t, folder.path)
  assert.deepEqual((await restarted('GET', '/status')).traffic.drained, [a])
})

test('each injected failure expires unless it is renewed, and a late renewal does not revive it', async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'agent-'))
  const call = await start(t, folder.path)
  mockTimers(t.mock, { apis: ['setTimeout'] })
  await call('PUT', '/failures/blind', { expiresInMs: 1000 })
  await call('PUT', '/failures/empty', { expiresInMs: 1000 })
  await call('POST', '/failures/empty/renew', { expiresInMs: 2000 })
  t.mock.timers.tick(1000)
  assert.deepEqual((await call('POST', '/failures/blind/renew', { expiresInMs: 1000 })).failures, ['empty'])
  assert.deepEqual((await call('DELETE', '/failures/empty')).failures, [])
})
