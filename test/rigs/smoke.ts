import assert from 'node:assert/strict'
import { existsSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadHostConfig } from '#util/config.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { worldFolder } from '#world/host/checkout.ts'
import { DockerProxy } from './docker-proxy.ts'
import { firedrillWith } from './firedrill.ts'
import { countLeftoverResources } from './left-on-machine.ts'

/** Runs `doctor --smoke`, and asserts that it leaves nothing behind. @param edit changes its requests to Docker */
export async function runSmoke(edit = (request: string): string => request) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-smoke-'))
  let world: string | undefined
  const proxy = await DockerProxy.open(join(folder.path, 'docker.sock'), (request) => {
    world ??= /firedrill-(smoke-[\da-f]{8})_/.exec(request)?.[1]
    return edit(request)
  })
  const variables = { DOCKER_HOST: `unix://${proxy.path}` }
  const result = await firedrillWith(variables, 'doctor', '--smoke').finally(() => proxy.disconnect())
  assert.ok(world !== undefined, result.stdout + result.stderr)
  assert.equal(await countLeftoverResources(dockerOf(loadHostConfig()), world), 0)
  assert.equal(existsSync(worldFolder(world)), false)
  return result
}
