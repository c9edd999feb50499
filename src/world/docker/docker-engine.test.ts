// Tests engine detection against a stub Docker socket.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import http from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { type EngineState, diagnoseConnectionError, probeEngine } from './docker-engine.ts'

async function probe(
  context: TestContext,
  version: Readonly<Record<string, unknown>>,
  info: Readonly<Record<string, unknown>> = {},
): Promise<EngineState> {
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-engine-'))
  const server = http.createServer((request, response) => {
    const isVersion = request.url?.endsWith('/version') === true
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify(isVersion ? { Version: '28.0.0', ...version } : { OSType: 'linux', ...info }))
  })
  server.listen(join(folder, 'docker.sock'))
  context.after(() => {
    server.close()
    server.closeAllConnections()
    rmSync(folder, { recursive: true })
  })
  await once(server, 'listening')
  return probeEngine(loadHostConfig({ DOCKER_HOST: `unix://${join(folder, 'docker.sock')}` }))
}

test('Podman is refused as Podman, not as a Docker that is too old', async (context) => {
  const result = await probe(context, { Version: '5.4.0', Components: [{ Name: 'Podman Engine' }] })
  assert.ok(result.state === 'unusable')
  assert.match(
    result.reason,
    /^Podman 5\.4\.0 at .* is not supported: firedrill requires Docker Engine 20\.10 or newer/,
  )
})

test('rejects an old engine and Windows containers, and states the requirement', async (context) => {
  const old = await probe(context, { Version: '19.3.1' })
  assert.ok(old.state === 'too-old')
  assert.match(old.reason, /19\.3\.1 is too old: firedrill requires 20\.10/)
  const windows = await probe(context, {}, { OSType: 'windows' })
  assert.ok(windows.state === 'unusable')
  assert.match(windows.reason, /runs windows containers, but firedrill requires Linux/)
})

test('a busy or broken Docker is not reported as missing', () => {
  const endpoint = { host: 'unix:///var/run/docker.sock', context: 'default' }
  const failure = (message: string, code?: string) => Object.assign(new Error(message), { code })
  assert.equal(diagnoseConnectionError(failure('connect ENOENT', 'ENOENT'), endpoint, false).state, 'missing')
  assert.equal(
    diagnoseConnectionError(failure('connect ECONNREFUSED', 'ECONNREFUSED'), endpoint, true).state,
    'stopped',
  )
  for (const message of ['(HTTP code 500) server error', 'no response within 10000 ms'])
    assert.equal(diagnoseConnectionError(failure(message), endpoint, false).state, 'unusable')
})
