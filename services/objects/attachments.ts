// The attachments of one data set in the region's store, and the listener through which the region's app reaches them.
import { hash } from 'node:crypto'
import fastify, { type FastifyInstance } from 'fastify'
import { attachment, type Attachment, type FindReply, largestBodyBytes } from '#protocol/attachments.ts'
import { expectShape, Malformed } from '#runtime/malformed.ts'
import type { Store } from './store.ts'

const readsAtOnce = 8

export class Attachments {
  readonly #store: Store
  readonly #prefix: string
  #highest = { epoch: 0, among: 0 }

  constructor(store: Store, dataSet: string) {
    this.#store = store
    this.#prefix = `${dataSet}/epoch-`
  }

  #keyOf({ epoch, orderId, sha256 }: Attachment): string {
    return `${this.#prefix}${epoch}/${orderId}.${sha256}`
  }

  /** Of all that was written here or copied here. */
  #knownEpoch(): number {
    let { epoch, among } = this.#highest
    for (const { key } of this.#store.changes.from(among, Number.POSITIVE_INFINITY)) {
      if (key.startsWith(this.#prefix)) epoch = Math.max(epoch, Number.parseInt(key.slice(this.#prefix.length), 10))
      among += 1
    }
    this.#highest = { epoch, among }
    return epoch
  }

  /** @throws with status 400 for a wrong checksum, and 409 for an epoch that is over; Error if S3 refuses it */
  async put(given: Attachment, content: Buffer): Promise<void> {
    const sha256 = hash('sha256', content)
    if (sha256 !== given.sha256)
      throw Object.assign(new Error(`expected SHA-256 ${given.sha256}, saw ${sha256}`), { statusCode: 400 })
    const known = this.#knownEpoch()
    if (given.epoch < known)
      throw Object.assign(new Error(`expected epoch ${known} or a later one, saw ${given.epoch}`), { statusCode: 409 })
    await this.#store.write(this.#keyOf(given), content)
  }

  /** Null: it is not there, or not whole. */
  async get(wanted: Attachment): Promise<Buffer | null> {
    const content = await this.#store.current(this.#keyOf(wanted))
    return content !== null && hash('sha256', content) === wanted.sha256 ? content : null
  }

  async find(wanted: readonly Attachment[]): Promise<FindReply> {
    const found: FindReply = []
    const left = wanted.values()
    const readOn = async (): Promise<void> => {
      for (const each of left)
        if ((await this.get(each)) !== null)
          found.push({ orderId: each.orderId, sinceMs: this.#store.changes.sinceMs(this.#keyOf(each)) })
    }
    await Promise.all(Array.from({ length: readsAtOnce }, readOn))
    return found
  }
}

/** @param app its address: the app has no secret, and Postgres knows it in the same way */
export function createAppListener(attachments: Attachments, app: string): FastifyInstance {
  const server = fastify({ logger: false, bodyLimit: largestBodyBytes, forceCloseConnections: true })
  server.addHook('onRequest', async ({ ip }, reply) => {
    if (ip !== app) await reply.code(403).send({ message: `expected the region's app at ${app}, saw ${ip}` })
  })
  server.setErrorHandler((error, _incoming, reply) =>
    (error instanceof Malformed ? reply.code(400) : reply).send(error),
  )
  server.addContentTypeParser('*', { parseAs: 'buffer' }, (_incoming, body, done) => done(null, body))
  const path = '/:epoch/:orderId/:sha256'
  server.put<{ Body: Buffer }>(path, ({ body, params }) =>
    attachments.put(expectShape(attachment, params), body).then(() => ({})),
  )
  server.get(path, async ({ params }, reply) => {
    const content = await attachments.get(expectShape(attachment, params))
    return content ?? reply.code(404).send({ message: 'the object is not in this region, or not whole' })
  })
  return server
}
