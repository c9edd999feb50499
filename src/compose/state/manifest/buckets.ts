// Lists the objects of an S3 server. Each is read, because its ETag depends on the way in which it was uploaded.
import { createHash } from 'node:crypto'
import type { Readable } from 'node:stream'
import { GetObjectCommand, paginateListBuckets, paginateListObjectsV2, S3Client } from '@aws-sdk/client-s3'
import type { Contents } from '#databases/contents.ts'

export interface S3Login {
  readonly 'access-key': string
  readonly 'secret-key': string
  readonly region: string
}

const concurrency = 8

async function listBucket(client: S3Client, Bucket: string, contents: Contents, signal: AbortSignal): Promise<void> {
  contents.beginTable({ id: Bucket, name: Bucket, unit: 'object' })
  for await (const page of paginateListObjectsV2({ client }, { Bucket })) {
    // A key that ends with a slash stands for a folder, which most tools do not restore.
    const objects = (page.Contents ?? []).filter(({ Key, Size }) => Size !== 0 || !Key!.endsWith('/')).values()
    const read = async (): Promise<void> => {
      for (const { Key } of objects) {
        const { Body } = await client.send(new GetObjectCommand({ Bucket, Key }), { abortSignal: signal })
        const digest = createHash('sha256')
        for await (const bytes of Body as Readable) digest.update(bytes as Buffer)
        const row = Buffer.concat([digest.digest(), Buffer.from(Key!)])
        contents.addRow(row, 0, row.length)
      }
    }
    await Promise.all(Array.from({ length: concurrency }, read))
  }
}

/** @param port a port on this machine that leads to the server */
export async function listBuckets(port: number, login: S3Login, contents: Contents, signal: AbortSignal) {
  const client = new S3Client({
    endpoint: `http://127.0.0.1:${port}`,
    forcePathStyle: true,
    region: login.region,
    credentials: { accessKeyId: login['access-key'], secretAccessKey: login['secret-key'] },
    // With the mode `auto` in the user's own settings, the library would ask a cloud's metadata service.
    defaultsMode: 'standard',
    responseChecksumValidation: 'WHEN_REQUIRED',
  })
  try {
    for await (const { Buckets = [] } of paginateListBuckets({ client }, {}))
      for (const { Name } of Buckets) await listBucket(client, Name!, contents, signal)
  } finally {
    client.destroy()
  }
}
