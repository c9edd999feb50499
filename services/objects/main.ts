// Entry point of a region's object store: runs Versity S3 Gateway and replicates the other regions (contributing/protocol.md#backups).
import { execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, renameSync, statfsSync } from 'node:fs'
import { Agent } from 'node:https'
import { S3Client } from '@aws-sdk/client-s3'
import { z } from 'zod'
import fastify from 'fastify'
import { attachmentBucket } from '#services/shared/reference/attachments.ts'
import { backupBucket } from '#services/shared/reference/backups.ts'
import { portsOf } from '#services/shared/reference/data-set.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { regionHosts } from '#services/shared/reference/host-numbers.ts'
import { addressOf } from '#services/shared/site-addresses.ts'
import { ports } from '#schema/topology/sites.ts'
import { monotonicMs } from '#util/clock.ts'
import { loadSecrets } from '#util/config.ts'
import { createLog } from '#util/log.ts'
import { messageOf } from '#util/errors.ts'
import { storeCredentials, storeRegion } from '#services/shared/clients/pgbackrest.ts'
import { repeat } from '#util/repeat.ts'
import { retryUntilSuccess } from '#util/wait.ts'
import { loadRegionConfig } from '#services/shared/reference/config.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { Attachments, createAppListener } from './attachments.ts'
import { BucketFiles } from './bucket-files.ts'
import { Catalog } from './catalog.ts'
import { ChangeLog } from './changes.ts'
import { signWithGatewayClock } from './gateway-clock.ts'
import { addMonitoringRoutes } from './monitoring-routes.ts'
import { replicate } from './replicate.ts'
import { type Bucket, createRoutes } from './routes.ts'
import { ObjectStore } from './store.ts'

const volume = '/var/lib/firedrill/objects'
const certificateFile = `${volume}/certificate.pem`
const keyFile = `${volume}/key.pem`
const eventsPort = 9001
/** S3 event notifications can be lost, so the store is also scanned periodically. */
const scanEveryMs = 60_000
const startsWithinMs = 120_000
/** A backup of an empty world takes 4 MB. */
const minFreeBytes = 4e6

const config = loadRegionConfig()
const { site: region } = config
const host = `objects.${region}`
const log = createLog('objects', config.logLevel, { site: region })
const secrets = await loadSecrets(config)
const credentials = storeCredentials(secrets)
const logScanError = (error: unknown): void => log.warn({ reason: messageOf(error) }, 'failed to scan the store')

function createCertificate(): void {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-keyout', keyFile]
  const names = ['-subj', `/CN=${host}`, '-addext', `subjectAltName=DNS:${host}`]
  // Clients pin this certificate, and must accept it even if their clock is wrong.
  const validity = ['-not_before', '19700101000000Z', '-not_after', '99991231235959Z']
  execFileSync('openssl', ['req', '-x509', ...validity, ...key, ...names, '-out', `${certificateFile}.next`], {
    stdio: 'pipe',
  })
  execFileSync('sync', [keyFile, `${certificateFile}.next`])
  renameSync(`${certificateFile}.next`, certificateFile)
}

/** Checked explicitly, because on a full disk S3 returns only status 500 and pgBackRest retries for minutes. */
function isFull(): boolean {
  const { bavail, bsize } = statfsSync(volume)
  return bavail * bsize < minFreeBytes
}

function startVersity(): void {
  const [current, older] = [`${volume}/buckets`, `${volume}/versions`]
  for (const folder of [current, older]) mkdirSync(folder, { recursive: true })
  const listening = ['--port', `:${servicePorts.objects}`, '--cert', certificateFile, '--key', keyFile, '--keep-alive']
  const events = ['--event-webhook-url', `http://127.0.0.1:${eventsPort}/`]
  const env = { ROOT_ACCESS_KEY_ID: credentials.accessKeyId, ROOT_SECRET_ACCESS_KEY: credentials.secretAccessKey }
  const argv = [...listening, ...events, '--quiet', 'posix', '--versioning-dir', older, current]
  spawn('/usr/local/bin/versitygw', argv, { env, stdio: ['ignore', 'ignore', 'inherit'] }).once('exit', (code) => {
    log.fatal({ code }, 'the S3 server exited')
    process.exit(1)
  })
  // The gateway cannot recover from the loss of its working directory. A restart replicates everything again.
  repeat({ everyMs: 1000 }, () => {
    if (existsSync(current)) return
    log.fatal(`${current} has disappeared`)
    process.exit(1)
  })
}

const eventObject = z.object({ key: z.string(), versionId: z.string().nullish() })
/** S3 event notification. `Records` is optional because Versity first sends a test event without it. */
const notification = z.object({
  Records: z
    .array(z.object({ s3: z.object({ bucket: z.object({ name: z.string() }), object: eventObject }) }))
    .default([]),
})

/** Only the backup bucket needs notifications. This process writes and logs attachments itself. */
async function listenForEvents(store: ObjectStore): Promise<void> {
  const server = fastify({ logger: false })
  server.post('/', (incoming) => {
    for (const { s3 } of notification.parse(incoming.body).Records)
      if (s3.bucket.name === backupBucket && !store.changes.has(s3.object.key, s3.object.versionId || 'unknown'))
        store.notice(s3.object.key).catch(logScanError)
    return {}
  })
  await server.listen({ host: '127.0.0.1', port: eventsPort })
}

if (!existsSync(certificateFile)) createCertificate()
const certificate = readFileSync(certificateFile, 'utf8')
const s3 = new S3Client({
  endpoint: `https://${host}:${servicePorts.objects}`,
  region: storeRegion,
  forcePathStyle: true,
  credentials,
  requestHandler: { httpsAgent: new Agent({ ca: certificate, keepAlive: true }) },
  requestChecksumCalculation: 'WHEN_REQUIRED',
  responseChecksumValidation: 'WHEN_REQUIRED',
  // Callers retry, because the SDK cannot replay a streamed body.
  maxAttempts: 1,
})
const gatewayMs = signWithGatewayClock(s3)
const buckets = new Map<string, Bucket>()
function addStore(name: string): ObjectStore {
  const changes = new ChangeLog(`${volume}/${name}.ndjson`, monotonicMs)
  const added = new ObjectStore(s3, new BucketFiles(volume, name), changes)
  buckets.set(name, { store: added, caughtUpWith: new Set() })
  return added
}
const store = addStore(backupBucket)
const attached = config.attachments ? addStore(attachmentBucket) : null

await listenForEvents(store)
startVersity()
for (const { store: objectStore } of buckets.values()) {
  await retryUntilSuccess(() => objectStore.createBucket(), startsWithinMs)
  // Scan before replicating. Otherwise versions missing from the log would be fetched again.
  await objectStore.scan()
}
repeat({ everyMs: scanEveryMs, immediate: true, fixedDelay: true }, () => store.scan().catch(logScanError))

const others = otherRegions(config, region)
const dataSets = config.dataSets.map(({ name }) => name)
const catalog = new Catalog(store, dataSets)
const attachments = new Map<string, Attachments>()
if (attached !== null)
  for (const dataSet of config.dataSets) {
    const own = new Attachments(attached, dataSet.name)
    attachments.set(dataSet.name, own)
    const listener = createAppListener(own, addressOf(config, region, region, regionHosts.app))
    await listener.listen({ host: '0.0.0.0', port: portsOf(dataSet).app })
  }
const server = createRoutes({
  token: secrets.control,
  others,
  certificate,
  isFull,
  gatewayMs,
  buckets,
  attachments,
  log,
})
catalog.addRoutes(server)
addMonitoringRoutes(server, {
  region,
  others,
  token: secrets.control,
  dataSets,
  windowOf: (dataSet) => catalog.window(dataSet),
})
await server.listen({ host: '0.0.0.0', port: ports.control })
for (const other of others)
  for (const [bucket, { store: objectStore, caughtUpWith }] of buckets) {
    const source = { host: `objects.${other}`, token: secrets.control, bucket, region }
    void replicate(source, objectStore, log.child({ from: other, bucket }), () => caughtUpWith.add(other))
  }
log.info(store.changes.totals, 'listening')
process.on('SIGTERM', () => process.exit(0))
