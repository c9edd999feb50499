import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { S3Client } from '@aws-sdk/client-s3'
import { BucketFiles } from './bucket-files.ts'
import { ChangeLog } from './changes.ts'
import { ObjectStore } from './store.ts'

void test(
  'an interrupted copy fails without blocking the next copy of the same key',
  { timeout: 60_000 },
  async (context) => {
    // Like S3, respond only after receiving the whole object.
    const server = createServer((request, response) =>
      request.resume().once('end', () => response.setHeader('x-amz-version-id', 'here').end()),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const s3 = new S3Client({
      endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      region: 'none',
      forcePathStyle: true,
      credentials: { accessKeyId: 'key', secretAccessKey: 'secret' },
      requestChecksumCalculation: 'WHEN_REQUIRED',
      maxAttempts: 1,
    })
    const folder = mkdtempSync(join(tmpdir(), 'store-'))
    context.after(() => {
      s3.destroy()
      server.close().closeAllConnections()
      rmSync(folder, { recursive: true })
    })
    const store = new ObjectStore(
      s3,
      new BucketFiles(folder, 'bucket'),
      new ChangeLog(join(folder, 'changes'), () => 0),
    )
    const theirs = { key: 'bundle', versionId: 'there', stamp: '1', md5: '00', bytes: 8 }

    const half = new PassThrough().on('error', () => {})
    half.write('half')
    server.once('request', () => half.destroy(new Error('the link is cut')))
    await assert.rejects(store.copy(theirs, () => Promise.resolve(half)))
    assert.ok(store.changes.isNewer(theirs))

    await store.copy(theirs, () => Promise.resolve(Buffer.from('complete')))
    assert.deepEqual(store.changes.versionsOf('bundle'), [{ ...theirs, versionId: 'here' }])
  },
)
