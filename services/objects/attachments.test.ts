// Storing and reading attachments, with the real store and change log on an in-memory S3.
import assert from 'node:assert/strict'
import { hash, randomUUID } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { after, test } from 'node:test'
import { type GetObjectCommand, NoSuchKey, PutObjectCommand, type S3Client } from '@aws-sdk/client-s3'
import { type Attachment, objectPath } from '#services/shared/reference/attachments.ts'
import { Attachments, createAppListener } from './attachments.ts'
import { BucketFiles } from './bucket-files.ts'
import { ChangeLog } from './changes.ts'
import { ObjectStore } from './store.ts'

const app = '10.0.0.5'
const content = Buffer.from('an attachment')
const folder = mkdtempSync(join(tmpdir(), 'attachments-'))
after(() => rmSync(folder, { recursive: true }))

const under = (epoch: number): Attachment => ({ epoch, orderId: randomUUID(), sha256: hash('sha256', content) })
const newDisk = () => ({ log: join(folder, randomUUID()), objects: new Map<string, Buffer>() })

function started({ log, objects } = newDisk(), dataSet = 'orders', stalled: Promise<void> | null = null) {
  const send = async (command: GetObjectCommand | PutObjectCommand): Promise<object> => {
    const { Key = '' } = command.input
    if (command instanceof PutObjectCommand) {
      objects.set(Key, command.input.Body as Buffer)
      await stalled
      return { VersionId: randomUUID() }
    }
    if (!objects.has(Key)) throw new NoSuchKey({ message: Key, $metadata: {} })
    return { Body: Readable.from([objects.get(Key)]) }
  }
  const store = new ObjectStore(
    { send } as unknown as S3Client,
    new BucketFiles(folder, 'bucket'),
    new ChangeLog(log, () => 0),
  )
  const attachments = new Attachments(store, dataSet)
  const listener = createAppListener(attachments, app)
  const headers = { 'content-type': 'application/octet-stream' }
  return {
    store,
    attachments,
    put: async (which: Attachment, body = content, remoteAddress = app) =>
      (await listener.inject({ method: 'PUT', url: objectPath(which), headers, body, remoteAddress })).statusCode,
    get: (which: Attachment, remoteAddress = app) => listener.inject({ url: objectPath(which), remoteAddress }),
  }
}

void test('content with a wrong checksum is refused and not stored', async () => {
  const disk = newDisk()
  assert.equal(await started(disk).put(under(1), Buffer.from('other bytes')), 400)
  assert.equal(disk.objects.size, 0)
})

void test('a lower epoch is refused, the same and a higher one are not', async () => {
  const { put } = started()
  const statuses = []
  for (const epoch of [9, 9, 8, 10, 9]) statuses.push(await put(under(epoch)))
  assert.deepEqual(statuses, [200, 200, 409, 200, 409])
})

void test('a replicated epoch fences local writes, but objects from lower epochs still replicate', async () => {
  const [here, remote] = [started(), started()]
  const [old, later] = [under(1), under(2)]
  assert.deepEqual([await here.put(under(1)), await remote.put(old), await remote.put(later)], [200, 200, 200])
  for (const change of remote.store.changes.from(0, 2).toReversed()) await here.store.copy(change, async () => content)
  assert.equal(await here.put(under(1)), 409)
  assert.deepEqual((await here.get(old)).rawPayload, content)
})

void test('a lower epoch is refused after a restart', async () => {
  const disk = newDisk()
  await started(disk).put(under(2))
  assert.equal(await started(disk).put(under(1)), 409)
})

void test('each data set has its own epoch', async () => {
  const disk = newDisk()
  for (const dataSet of ['stocks', 'orders-2']) assert.equal(await started(disk, dataSet).put(under(5)), 200)
  const { put } = started(disk)
  assert.deepEqual([await put(under(2)), await put(under(1))], [200, 409])
})

void test('corrupt and missing objects are reported as not found', async () => {
  const disk = newDisk()
  const { attachments, get, put } = started(disk)
  const [damaged, intact, never] = [under(1), under(1), under(1)]
  await put(damaged)
  for (const key of disk.objects.keys()) disk.objects.set(key, Buffer.from('an attachmenT'))
  await put(intact)
  assert.deepEqual(await attachments.find([damaged, intact, never]), [{ orderId: intact.orderId, sinceMs: 0 }])
  assert.deepEqual([(await get(damaged)).statusCode, (await get(never)).statusCode], [404, 404])
})

void test('only the app may write or read', async () => {
  const disk = newDisk()
  const { get, put } = started(disk)
  const stored = under(1)
  await put(stored)
  assert.deepEqual([await put(under(1), content, '10.0.0.6'), (await get(stored, '10.0.0.6')).statusCode], [403, 403])
  assert.equal(disk.objects.size, 1)
})

void test('a malformed path returns status 400', async () => {
  const { get } = started(newDisk())
  assert.equal((await get({ ...under(1), orderId: 'no-order' })).statusCode, 400)
})

void test('an epoch far ahead does not block the current one, but still fences its predecessors', async () => {
  const disk = newDisk()
  const statuses = []
  for (const epoch of [Number.MAX_SAFE_INTEGER, 50_000, 49_999, 2, 1])
    statuses.push(await started(disk).put(under(epoch)))
  assert.deepEqual(statuses, [400, 200, 409, 200, 409])
})

void test('a retry stores no second version unless the first is damaged', async () => {
  const { put, store } = started()
  const upload = under(1)
  await put(upload)
  const { key, path } = store.list('')[0]!
  mkdirSync(dirname(path), { recursive: true })
  for (const [onDisk, versions] of [
    [content, 1],
    ['damaged', 2],
  ] as const) {
    writeFileSync(path, onDisk)
    assert.deepEqual([await put(upload), store.changes.versionsOf(key).length], [200, versions])
  }
})

void test('a stalled store refuses waiting uploads instead of building a backlog', { timeout: 60_000 }, async () => {
  const [disk, stall] = [newDisk(), Promise.withResolvers<void>()]
  const { put } = started(disk, 'orders', stall.promise)
  const uploads = Array.from({ length: 40 }, () => put(under(1)))
  assert.deepEqual(new Set(await Promise.all(uploads.slice(4))), new Set([429]))
  stall.resolve()
  await Promise.all(uploads)
  assert.deepEqual([disk.objects.size, await put(under(1))], [4, 200])
})
