import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempDisposableSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { listDifferences } from '#test/rigs/manifests.ts'
import { listBuckets } from './buckets.ts'
import { StoreManifest } from './store-manifest.ts'

/** Serves the bucket "models", with one object on each page. */
async function listObjects(scratch: string, objects: Readonly<Record<string, string>>): Promise<StoreManifest> {
  const keys = Object.keys(objects)
  function answer({ pathname, searchParams }: URL): string | undefined {
    if (pathname === '/') return '<Result><Buckets><Bucket><Name>models</Name></Bucket></Buckets></Result>'
    if (!searchParams.has('list-type')) return objects[decodeURIComponent(pathname.slice('/models/'.length))]
    const index = Number(searchParams.get('continuation-token'))
    const next = index + 1 < keys.length ? `<NextContinuationToken>${index + 1}</NextContinuationToken>` : ''
    const size = objects[keys[index]!]!.length
    return `<Result><Contents><Key>${keys[index]}</Key><Size>${size}</Size></Contents>${next}</Result>`
  }
  await using server = createServer((request, response) => response.end(answer(new URL(request.url!, 'http://s3'))))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const manifest = new StoreManifest(scratch)
  const login = { 'access-key': 'id', 'secret-key': 'secret', region: 'us-east-1' }
  await listBuckets((server.address() as AddressInfo).port, login, manifest, new AbortController().signal)
  return manifest
}

void test('buckets are compared by the keys and the bytes of their objects, on every page', async () => {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'firedrill-buckets-'))
  const objects = { 'run 1/weights': 'one', empty: '', 'run 2/weights': 'two' }
  const before = await listObjects(scratch.path, { 'run 1/': '', ...objects })
  const compareWith = async (later: Record<string, string>) =>
    listDifferences(before, await listObjects(scratch.path, later))
  assert.deepEqual(await compareWith(objects), [])
  assert.deepEqual(await compareWith({ ...objects, 'run 2/weights': 'owt' }), ['models: 3 -1 +1 = 3'])
  assert.deepEqual(await compareWith({ 'run 1/weights': 'one' }), ['models: 3 -2 +0 = 1'])
})
