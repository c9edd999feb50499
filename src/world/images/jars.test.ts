import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { downloadJars } from './jars.ts'

void test('only a jar with the locked checksum is saved', async ({ signal }) => {
  await using mirror = createServer(({ url = '' }, reply) => {
    if (url === '/maven/org/good.jar') reply.writeHead(302, { location: '/blob' }).end()
    else reply.writeHead(url.includes('absent') ? 404 : 200).end(url === '/blob' ? 'classes' : 'other classes')
  }).listen(0, '127.0.0.1')
  await once(mirror, 'listening')
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-jars-'))
  const repository = `http://127.0.0.1:${(mirror.address() as AddressInfo).port}/maven/`
  const download = (path: string): Promise<void> =>
    downloadJars(`${JSON.stringify({ path, sha256: hash('sha256', 'classes') })}\n`, folder.path, {
      repository,
      signal,
    })

  await assert.rejects(download('org/tampered.jar'), /tampered\.jar .*checksum differs/)
  await assert.rejects(download('org/absent.jar'), /absent\.jar .*404.*FIREDRILL_MAVEN/)
  assert.deepEqual(readdirSync(folder.path), [])
  await download('org/good.jar')
  assert.equal(readFileSync(join(folder.path, 'good.jar'), 'utf8'), 'classes')
})
