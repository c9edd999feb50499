// The attachments of one data set in the region's store, and the listener through which the region's app reaches them.
import { hash } from 'node:crypto'
import fastify, { type FastifyInstance } from 'fastify'
import {
  attachment,
  type Attachment,
  type FindAttachmentsReply,
  maxRequestBodyBytes,
} from '#services/shared/reference/attachments.ts'
import { ConditionVariable } from '#util/condition-variable.ts'
import { supersedingEpoch } from '#services/shared/reference/epoch-limits.ts'
import { expectShape, MalformedRequest } from '#util/malformed.ts'
import type { ObjectStore } from './store.ts'

const readConcurrency = 8
/**
 * The app waits 1 s for an upload, and the gate retries it. Without admission control, one burst makes every upload
 * too slow, and the retries then sustain the overload.
 */
const admission = { concurrency: 4, waitMs: 500 }

export class Attachments {
  readonly #store: ObjectStore
  readonly #prefix: string
  readonly #epochs = new Set<number>()
  readonly #uploadEnded = new ConditionVariable()
  #uploads = 0
  #changesRead = 0

  constructor(store: ObjectStore, dataSet: string) {
    this.#store = store
    this.#prefix = `${dataSet}/epoch-`
  }

  #keyOf({ epoch, orderId, sha256 }: Attachment): string {
    return `${this.#prefix}${epoch}/${orderId}.${sha256}`
  }

  /** The epochs of the attachments written or replicated to this store. */
  #knownEpochs(): readonly number[] {
    for (const { key } of this.#store.changes.from(this.#changesRead, Number.POSITIVE_INFINITY)) {
      if (key.startsWith(this.#prefix)) this.#epochs.add(Number.parseInt(key.slice(this.#prefix.length), 10))
      this.#changesRead += 1
    }
    return [...this.#epochs]
  }

  /** @throws Error with status 400 (wrong checksum), 409 (stale epoch) or 429 (overload), or a plain Error if S3 fails */
  async put(upload: Attachment, content: Buffer): Promise<void> {
    const sha256 = hash('sha256', content)
    if (sha256 !== upload.sha256)
      throw Object.assign(
        new Error(`checksum mismatch: the content has SHA-256 ${sha256}, but the request specifies ${upload.sha256}`),
        { statusCode: 400 },
      )
    const deadlineMs = performance.now() + admission.waitMs
    const hasRoom = (): boolean => this.#uploads < admission.concurrency
    while (!hasRoom()) {
      if (performance.now() >= deadlineMs) throw Object.assign(new Error('too many uploads'), { statusCode: 429 })
      await this.#uploadEnded.until(hasRoom, deadlineMs - performance.now())
    }
    const known = supersedingEpoch(this.#knownEpochs(), upload.epoch)
    if (known !== undefined)
      throw Object.assign(new Error(`epoch ${upload.epoch} is stale; the current epoch is ${known}`), {
        statusCode: 409,
      })
    this.#uploads += 1
    try {
      await this.#store.write(this.#keyOf(upload), content)
    } finally {
      this.#uploads -= 1
      this.#uploadEnded.wake()
    }
  }

  /** Returns null if the object is missing or corrupt. */
  async get(wanted: Attachment): Promise<Buffer | null> {
    const content = await this.#store.current(this.#keyOf(wanted))
    return content !== null && hash('sha256', content) === wanted.sha256 ? content : null
  }

  async find(wanted: readonly Attachment[]): Promise<FindAttachmentsReply> {
    const found: FindAttachmentsReply = []
    const left = wanted.values()
    const readOn = async (): Promise<void> => {
      for (const expected of left)
        if ((await this.get(expected)) !== null)
          found.push({ orderId: expected.orderId, sinceMs: this.#store.changes.sinceMs(this.#keyOf(expected)) })
    }
    await Promise.all(Array.from({ length: readConcurrency }, readOn))
    return found
  }
}

/** @param app the app's IP address. The app has no secret, so it is authenticated by address, as in Postgres. */
export function createAppListener(attachments: Attachments, app: string): FastifyInstance {
  const server = fastify({ logger: false, bodyLimit: maxRequestBodyBytes, forceCloseConnections: true })
  server.addHook('onRequest', async ({ ip }, reply) => {
    if (ip !== app)
      await reply.code(403).send({ message: `access denied for ${ip}; only the region's app at ${app} may connect` })
  })
  server.setErrorHandler((error, _incoming, reply) =>
    (error instanceof MalformedRequest ? reply.code(400) : reply).send(error),
  )
  server.addContentTypeParser('*', { parseAs: 'buffer' }, (_incoming, body, done) => done(null, body))
  const path = '/:epoch/:orderId/:sha256'
  server.put<{ Body: Buffer }>(path, ({ body, params }) =>
    attachments.put(expectShape(attachment, params), body).then(() => ({})),
  )
  server.get(path, async ({ params }, reply) => {
    const content = await attachments.get(expectShape(attachment, params))
    return content ?? reply.code(404).send({ message: 'the object is missing or corrupt in this region' })
  })
  return server
}
