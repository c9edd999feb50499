// Pulls the base image from a registry that requires a password.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { startRegistry } from '#test/rigs/registry.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { ensureBaseImage } from '#world/images/base.ts'
import { hubReference, pullImage } from '#world/images/pull.ts'

const engine = await requireEngine(loadHostConfig())
const registry = await startRegistry()
after(() => registry[Symbol.asyncDispose]())
// The smallest of firedrill's images stands in for Debian.
const { Id: expectedId } = await engine.docker.getImage('firedrill-clock').inspect()
await registry.push(expectedId, 'hub/library/debian:trixie-slim')
const reference = `${registry.address}/hub/library/debian:trixie-slim`

function request(variables: Readonly<Record<string, string>>) {
  const config = loadHostConfig({ ...process.env, ...variables })
  return { ...engine, config, note: () => {}, announce: () => {}, signal: AbortSignal.any([]) }
}

test('a pull uses the credentials of docker login', async () => {
  assert.equal(await ensureBaseImage(request({ ...registry.users.login, FIREDRILL_BASE: reference })), expectedId)
  await engine.docker.getImage(reference).remove()
})

test('a pull from a mirror uses a credential helper', async () => {
  const helper = request({ ...registry.users.helper, FIREDRILL_MIRROR: `${registry.address}/hub` })
  assert.equal(await pullImage(helper, hubReference(helper.config, 'debian:trixie-slim')), null)
  await engine.docker.getImage(reference).remove()
})

test("a failed pull quotes Docker's error", async () => {
  await assert.rejects(
    ensureBaseImage(request({ ...registry.users.anonymous, FIREDRILL_BASE: reference })),
    /could not pull 127.*trixie-slim \(.*no basic auth credentials\); correct FIREDRILL_BASE, or run docker login/,
  )
})
