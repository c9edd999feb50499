import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { pack } from 'tar-fs'
import { loadHostConfig } from '#util/config.ts'
import type { Engine } from '../docker/docker-engine.ts'
import { fallBackToBuildx } from './buildx.ts'

const refusal = Object.assign(new Error('the legacy builder was removed'), { statusCode: 400 })
const parent = { RepoTags: ['firedrill-debian:latest', 'firedrill-debian:content-1'], RepoDigests: [] }

/** Builds with a script in place of the docker program, and returns its output. */
async function buildWith(script: string, error: Error = refusal): Promise<readonly string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-buildx-'))
  const output = join(folder.path, 'output')
  writeFileSync(join(folder.path, 'docker'), `#!/bin/sh\nexec >'${output}'\n${script}`, { mode: 0o755 })
  const archive = pack('.', { entries: [], finalize: false })
  archive.entry({ name: 'Dockerfile' }, 'FROM scratch\n')
  archive.finalize()
  const engine = {
    endpoint: { host: 'unix:///engine.sock', certificates: null, options: {} },
    docker: { getImage: () => ({ inspect: async () => parent }) },
  }
  await fallBackToBuildx('pod', error, {
    engine: engine as unknown as Engine,
    config: loadHostConfig({ PATH: `${folder.path}:/usr/bin:/bin` }),
    archive: archive as unknown as NodeJS.ReadableStream,
    settings: {
      t: 'pod:1',
      dockerfile: 'Dockerfile',
      buildargs: { http_proxy: 'http://a:swordfish@proxy' },
    },
    parents: { DEBIAN: 'sha256:1' },
    signal: AbortSignal.any([]),
  })
  return readFileSync(output, 'utf8').trimEnd().split('\n')
}

test("buildx receives the files, the engine and the parent's stable tag, and no password as an argument", async () => {
  assert.deepEqual(await buildWith('cat Dockerfile; echo "$DOCKER_HOST $http_proxy"; echo "$*"'), [
    'FROM scratch',
    'unix:///engine.sock http://a:swordfish@proxy',
    'buildx build --builder=default --progress=plain --tag=pod:1 --file=Dockerfile --build-arg=DEBIAN=firedrill-debian:content-1 --build-arg=http_proxy .',
  ])
})

test('the error has the messages of both builders', async () => {
  await assert.rejects(
    buildWith('echo unknown command >&2; exit 1'),
    /image pod \(the legacy builder was removed.*unknown command/s,
  )
})

test('an engine that does not answer is no reason to try buildx', async () => {
  await assert.rejects(buildWith('exit 0', new Error('socket hang up')), /socket hang up/)
})
