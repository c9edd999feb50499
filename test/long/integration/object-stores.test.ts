// Replication among three real object stores.
import assert from 'node:assert/strict'
import { hash, randomBytes } from 'node:crypto'
import { Agent } from 'node:https'
import { after, test } from 'node:test'
import { S3 } from '@aws-sdk/client-s3'
import type { z } from 'zod'
import { backupBucket as Bucket, storeStatus } from '#services/shared/reference/backups.ts'
import { recoveryWindows } from '#services/shared/reference/recovery.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { ports } from '#schema/topology/sites.ts'
import { clockSettingFile } from '#schema/faults/clock-skew.ts'
import { clockReply } from '#schema/world/wan.ts'
import { call } from '#util/http.ts'
import { storeCredentials, storeRegion } from '#services/shared/clients/pgbackrest.ts'
import { eventually, Rig } from '#test/rigs/rig.ts'
import { clock } from '#services/shared/site-containers.ts'
import { servicePorts } from '#services/shared/ports.ts'

const token = 'a-secret-for-all-purposes'
const secrets = { control: token, fence: token, provisioner: token, postgres: token }
const topology = referenceTopology.parse({ backups: true })
const folder = `/var/lib/firedrill/objects/buckets/${Bucket}`
const rig = await Rig.open('objects')
after(() => rig[Symbol.asyncDispose]())
const network = await rig.network()
const addressOf = (index: number): string => `${network.net}.${10 + index}`

async function startStore(index: number) {
  const container = await rig
    .container('clock-objects')
    .withAddress(network, addressOf(index))
    .withHosts(
      Object.fromEntries(topology.regions.map((region, position) => [`objects.${region}`, addressOf(position)])),
    )
    .withEnvironment(clock)
    .withEnvironment({ FIREDRILL_SITE: topology.regions[index] ?? '', FIREDRILL_TOPOLOGY: JSON.stringify(topology) })
    .withCopyContentToContainer([{ content: JSON.stringify(secrets), target: '/run/firedrill/secrets.json' }])
    .withExposedPorts(ports.control, servicePorts.objects)
    .run()
  const request = async <Shape extends z.ZodType>(path: string, reply: Shape) => {
    return call({ authority: await container.at(ports.control), method: 'GET', path, reply, token, timeoutMs: 60_000 })
  }
  const { certificate } = await eventually('the store', () =>
    request(`/${Bucket}/store`, storeStatus).catch(() => null),
  )
  const s3 = new S3({
    endpoint: `https://${await container.at(servicePorts.objects)}`,
    region: storeRegion,
    forcePathStyle: true,
    credentials: storeCredentials(secrets),
    requestHandler: { httpsAgent: new Agent({ ca: certificate, checkServerIdentity: () => undefined }) },
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
  })
  const shell = async (script: string, user?: string): Promise<void> => {
    const { exitCode, output } = await container.exec(['sh', '-ec', `cd ${folder}; ${script}`], user)
    assert.equal(exitCode, 0, output)
  }
  const checksumOf = (Key: string): Promise<string | null> =>
    s3
      .getObject({ Bucket, Key })
      .then(async ({ Body }) => hash('md5', (await Body?.transformToByteArray()) ?? ''))
      .catch(() => null)
  return { container, request, s3, shell, checksumOf }
}

const stores = await Promise.all([startStore(0), startStore(1), startStore(2)])
const [first, second, third] = stores

async function waitForContent(key: string, content: Buffer | null): Promise<void> {
  for (const store of stores)
    await eventually(
      `the content of ${key}`,
      async () => (await store.checksumOf(key)) === (content && hash('md5', content)),
    )
}

async function putEverywhere(Key: string, origin = first): Promise<Buffer> {
  const Body = randomBytes(2000)
  await origin.s3.putObject({ Bucket, Key, Body })
  await waitForContent(Key, Body)
  return Body
}

void test('a multipart object is replicated', async () => {
  const [Key, Body] = ['orders/multipart', randomBytes(6e6)]
  const { UploadId } = await first.s3.createMultipartUpload({ Bucket, Key })
  const { ETag } = await first.s3.uploadPart({ Bucket, Key, UploadId, PartNumber: 1, Body })
  await first.s3.completeMultipartUpload({
    Bucket,
    Key,
    UploadId,
    MultipartUpload: { Parts: [{ ETag, PartNumber: 1 }] },
  })
  await waitForContent(Key, Body)
})

void test('missing and corrupt files are not replicated, and do not block later ones', async () => {
  const Body = randomBytes(2000)
  const [missing, corrupt, later] = ['orders/missing', 'orders/corrupt', 'orders/later']
  const versions = async (): Promise<number> => (await first.request(`/${Bucket}/store`, storeStatus)).versions
  for (const { container } of [second, third]) await container.pause()
  const expected = (await versions()) + 3
  for (const Key of [missing, corrupt, later]) await first.s3.putObject({ Bucket, Key, Body })
  await eventually('the log entries', async () => (await versions()) === expected)
  await first.shell(`rm ${missing}; echo damage | dd of=${corrupt} conv=notrunc`)
  for (const { container } of [second, third]) await container.unpause()
  await waitForContent(later, Body)
  for (const store of [second, third])
    for (const key of [missing, corrupt]) assert.equal(await store.checksumOf(key), null)
})

void test('the last write or deletion wins although clocks step by hours', async () => {
  const stepClock = async ({ shell, request }: typeof first, seconds: string): Promise<void> => {
    await shell(`echo ${seconds}000 > ${clockSettingFile}`, 'root')
    const offsetS = async (): Promise<number> => ((await request('/clock', clockReply)).wallMs - Date.now()) / 1000
    await eventually('the clock step', async () => Math.abs((await offsetS()) - Number(seconds)) < 600)
  }
  const key = 'orders/skewed'
  await Promise.all([stepClock(first, '+20000'), stepClock(second, '-20000')])
  await putEverywhere(key, first)
  await putEverywhere(key, second)
  await stepClock(first, '-40000')
  await first.s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key: key }] } })
  await waitForContent(key, null)
  await putEverywhere(key)
})

void test('a store reports the windows of all stores', async () => {
  await eventually(
    'three windows',
    async () => (await first.request('/windows?dataSet=orders', recoveryWindows)).length === 3,
  )
})
