// Implements services/shared/clients/kafka.ts with the connection and codecs of kafkajs 2.2.4. Its high-level clients are unsuitable:
// they rebalance, reconnect silently, run a 1 ms timer per connection, and do not support topic IDs.
import { connect } from 'node:net'
import type { ProtocolRequest, ProtocolResponse } from 'kafkajs/src/network/connection.js'
import { silentLogger, stopIdlePolling } from '#runtime/kafkajs.ts'
import { retryUntilSuccess } from '#runtime/wait.ts'
import { type FetchedPartition, KafkaError, type KafkaRecord, type KafkaSession, type TopicMetadata } from './kafka.ts'
import Connection from 'kafkajs/src/network/connection.js'
import Decoder from 'kafkajs/src/protocol/decoder.js'
import Encoder from 'kafkajs/src/protocol/encoder.js'
import createTopicsRequest from 'kafkajs/src/protocol/requests/createTopics/v3/request.js'
import createTopicsResponse from 'kafkajs/src/protocol/requests/createTopics/v3/response.js'
import fetchRequest from 'kafkajs/src/protocol/requests/fetch/v11/request.js'
import fetchResponse from 'kafkajs/src/protocol/requests/fetch/v11/response.js'
import listOffsetsRequest from 'kafkajs/src/protocol/requests/listOffsets/v3/request.js'
import listOffsetsResponse from 'kafkajs/src/protocol/requests/listOffsets/v3/response.js'
import produceRequest from 'kafkajs/src/protocol/requests/produce/v7/request.js'
import produceResponse from 'kafkajs/src/protocol/requests/produce/v7/response.js'

const connectTimeoutMs = 2000
/** Added to the wait time of a long-polling fetch. */
const responseTimeoutMs = 2500
/** Generous, because a slow broker has usually stored the records already, so a retry would duplicate them. */
const produceTimeoutMs = 10_000
const fetchBytes = 1 << 20
/** Half of the broker's 1 MiB limit (`message.max.bytes`), to allow for overhead. */
const batchBytes = 1 << 19

/**
 * Opens a session to the broker at `authority` (`kafka.a:9092`).
 * @param onLost called if the connection ends before the session is closed
 * @throws KafkaError `connection` if it can't be reached
 */
export async function openKafka(authority: string, onLost = (): void => {}): Promise<KafkaSession> {
  const session = new KafkajsSession(authority)
  await session.open(onLost)
  return session
}

class KafkajsSession implements KafkaSession {
  readonly #authority: string
  // A broker serves each connection sequentially, so long-polling fetches need their own connection.
  readonly #waiting: Connection
  readonly #prompt: Connection
  #closed = false

  constructor(authority: string) {
    this.#authority = authority
    this.#waiting = createConnection(authority)
    this.#prompt = createConnection(authority)
  }

  async open(onLost: () => void): Promise<void> {
    await this.#connect(this.#prompt)
    this.#prompt.socket?.once('close', () => {
      if (!this.#closed) onLost()
    })
  }

  async ensureTopic(topic: string, shape: { partitions: number; compacted: boolean }): Promise<void> {
    const configEntries = shape.compacted ? [{ name: 'cleanup.policy', value: 'compact' }] : []
    const decoded = await this.#send<{ topicErrors: { errorCode: number }[] }>(this.#prompt, responseTimeoutMs, {
      request: createTopicsRequest({
        topics: [{ topic, numPartitions: shape.partitions, replicationFactor: 1, configEntries }],
        timeout: responseTimeoutMs,
      }),
      response: createTopicsResponse,
    })
    for (const { errorCode } of decoded.topicErrors) if (errorCode !== topicAlreadyExists) check(errorCode, topic)
    const isTransient = (error: unknown): boolean =>
      error instanceof KafkaError && (error.code === 'not-ready' || error.code === 'unknown-topic')
    let partition = 0
    const checkRemaining = async (): Promise<void> => {
      for (; partition < shape.partitions; partition += 1) await this.offsets(topic, partition)
    }
    await retryUntilSuccess(checkRemaining, responseTimeoutMs, { intervalMs: 20, isTransient })
  }

  async topic(topic: string): Promise<TopicMetadata | null> {
    const decoded = await this.#send<{ facts: TopicMetadata | null }>(this.#prompt, responseTimeoutMs, {
      request: metadataRequest(topic),
      response: {
        decode: async (payload) => ({ facts: decodeMetadata(payload) }),
        parse: async (answer) => answer,
      },
    })
    return decoded.facts
  }

  async offsets(topic: string, partition: number): Promise<{ first: number; end: number }> {
    const at = async (timestamp: number): Promise<number> => {
      const decoded = await this.#send<OffsetsResponse>(this.#prompt, responseTimeoutMs, {
        request: listOffsetsRequest({
          replicaId: -1,
          isolationLevel: 0,
          topics: [{ topic, partitions: [{ partition, timestamp }] }],
        }),
        response: listOffsetsResponse,
      })
      const found = decoded.responses[0]?.partitions[0]
      check(found?.errorCode ?? 0, topic)
      return Number(found?.offset)
    }
    const [first, end] = await Promise.all([at(-2), at(-1)])
    return { first, end }
  }

  async produce(
    topic: string,
    records: ReadonlyMap<number, readonly KafkaRecord[]>,
  ): Promise<ReadonlyMap<number, number>> {
    const lastOffsets = new Map<number, number>()
    const batches = new Map([...records].map(([partition, each]) => [partition, inBatches(each)]))
    for (let round = 0; ; round += 1) {
      const partitions = [...batches].flatMap(([partition, { [round]: messages }]) =>
        messages === undefined ? [] : [{ partition, messages }],
      )
      if (partitions.length === 0) return lastOffsets
      const decoded = await this.#send<ProduceResponse>(this.#prompt, produceTimeoutMs, {
        request: produceRequest({ acks: -1, timeout: produceTimeoutMs, topicData: [{ topic, partitions }] }),
        response: produceResponse,
      })
      const answers = new Map(decoded.topics.flatMap((each) => each.partitions.map((one) => [one.partition, one])))
      for (const { partition, messages } of partitions) {
        const answer = answers.get(partition)
        check(answer?.errorCode ?? 0, topic)
        lastOffsets.set(partition, Number(answer?.baseOffset) + messages.length - 1)
      }
    }
  }

  async fetch(topic: string, from: ReadonlyMap<number, number>, waitMs: number): Promise<readonly FetchedPartition[]> {
    const partitions = [...from].map(([partition, fetchOffset]) => ({ partition, fetchOffset, maxBytes: fetchBytes }))
    await this.#connect(this.#waiting)
    const decoded = await this.#send<FetchResponse>(this.#waiting, waitMs + responseTimeoutMs, {
      request: fetchRequest({
        replicaId: -1,
        maxWaitTime: waitMs,
        minBytes: 1,
        maxBytes: fetchBytes,
        isolationLevel: 0,
        topics: [{ topic, partitions }],
      }),
      response: fetchResponse,
    })
    check(decoded.errorCode, topic)
    return decoded.responses.flatMap((response) =>
      response.partitions.map((each) => fetchedPartition(each, from.get(each.partition) ?? 0, topic)),
    )
  }

  close(): void {
    this.#closed = true
    for (const connection of [this.#waiting, this.#prompt]) {
      connection.rejectRequests(new KafkaError('connection', `the session with kafka at ${this.#authority} was closed`))
      connection.socket?.destroy()
    }
  }

  async #connect(connection: Connection): Promise<void> {
    if (this.#closed) throw new KafkaError('connection', `the session with kafka at ${this.#authority} was closed`)
    if (connection.isConnected()) return
    // Never reconnect silently: the broker may have been recreated, which invalidates the caller's offsets.
    if (connection.socket !== undefined)
      throw new KafkaError('connection', `kafka at ${this.#authority} closed the connection`)
    try {
      await connection.connect()
    } catch (error) {
      this.close()
      throw new KafkaError('connection', `cannot connect to kafka at ${this.#authority}: ${(error as Error).message}`)
    }
  }

  async #send<Answer>(
    connection: Connection,
    timeoutMs: number,
    call: { request: ProtocolRequest; response: ProtocolResponse },
  ): Promise<Answer> {
    // Each method checks error codes itself, because the kafkajs parser discards the partition number.
    const response: ProtocolResponse = {
      decode: async (payload) => await call.response.decode(payload),
      parse: async (decoded) => decoded,
    }
    let timer: NodeJS.Timeout | undefined
    const timeUp = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        const message = `kafka at ${this.#authority} did not respond to ${call.request.apiName} within ${timeoutMs} ms`
        reject(new KafkaError('time-out', message))
        this.close()
      }, timeoutMs)
    })
    try {
      return (await Promise.race([connection.send({ request: call.request, response }), timeUp])) as Answer
    } catch (error) {
      if (error instanceof KafkaError) throw error
      throw new KafkaError('connection', `kafka at ${this.#authority}: ${(error as Error).message}`)
    } finally {
      clearTimeout(timer)
    }
  }
}

interface OffsetsResponse {
  responses: { partitions: { errorCode: number; offset: string }[] }[]
}
interface ProduceResponse {
  topics: { partitions: { partition: number; errorCode: number; baseOffset: string }[] }[]
}
interface FetchedMessage {
  offset: string
  key: Buffer | null
  value: Buffer | null
  headers: Record<string, Buffer | Buffer[] | null>
  isControlRecord: boolean
}
interface FetchPartitionResponse {
  partition: number
  errorCode: number
  highWatermark: string
  messages: FetchedMessage[]
}
interface FetchResponse {
  errorCode: number
  responses: { partitions: FetchPartitionResponse[] }[]
}

function createConnection(authority: string): Connection {
  const [host = '', port = ''] = authority.split(':')
  const connection = new Connection({
    host,
    port: Number(port),
    logger: silentLogger,
    clientId: 'firedrill',
    connectionTimeout: connectTimeoutMs,
    requestTimeout: responseTimeoutMs,
    enforceRequestTimeout: false,
    socketFactory: (options) =>
      connect({ host: options.host, port: options.port, noDelay: true, keepAlive: true }, options.onConnect),
  })
  stopIdlePolling(connection.requestQueue)
  return connection
}

function fetchedPartition(answer: FetchPartitionResponse, from: number, topic: string): FetchedPartition {
  check(answer.errorCode, `${topic} partition ${answer.partition} at offset ${from}`)
  // The broker returns whole batches, so the first may start before the requested offset.
  const messages = answer.messages.filter((message) => Number(message.offset) >= from)
  const last = messages.at(-1)
  return {
    partition: answer.partition,
    records: messages
      .filter((message) => !message.isControlRecord)
      .map((message) => ({
        offset: Number(message.offset),
        key: message.key?.toString() ?? null,
        value: message.value,
        headers: Object.fromEntries(
          Object.entries(message.headers).map(([name, value]) => [
            name,
            (Array.isArray(value) ? value.at(-1) : value)?.toString() ?? '',
          ]),
        ),
      })),
    nextOffset: last === undefined ? from : Number(last.offset) + 1,
    endOffset: Number(answer.highWatermark),
  }
}

/** Splits records, in order, into batches of up to `batchBytes`. A larger record gets its own batch. */
function inBatches(records: readonly KafkaRecord[]): KafkaRecord[][] {
  const batches: KafkaRecord[][] = []
  let left = 0
  for (const record of records) {
    const headers = Object.entries(record.headers).reduce((sum, [name, value]) => sum + name.length + value.length, 0)
    const bytes = (record.value?.length ?? 0) + Buffer.byteLength(record.key ?? '') + headers
    if (bytes > left || batches.length === 0) {
      batches.push([])
      left = batchBytes
    }
    batches.at(-1)?.push(record)
    left -= bytes
  }
  return batches
}

const topicAlreadyExists = 36

/** Error codes: https://kafka.apache.org/protocol.html#protocol_error_codes */
function check(errorCode: number, operation: string): void {
  if (errorCode === 0) return
  if (errorCode === 1) throw new KafkaError('offset-out-of-range', `kafka has no such offset: ${operation}`)
  if (errorCode === 3) throw new KafkaError('unknown-topic', `kafka has no topic ${operation}`)
  if (errorCode === 5 || errorCode === 6) throw new KafkaError('not-ready', `kafka has no leader for ${operation} yet`)
  throw new KafkaError('refused', `kafka returned error code ${errorCode} for ${operation}`)
}

// Topic IDs require Metadata v12 (KIP-516), but kafkajs supports only v6. The v12 request header ends with tagged
// fields, which kafkajs does not write, so they are written here at the start of the body.
function metadataRequest(topic: string): ProtocolRequest {
  return {
    apiKey: 3,
    apiVersion: 12,
    apiName: 'Metadata',
    encode: async () =>
      new Encoder()
        .writeUVarInt(0)
        .writeUVarInt(2)
        .writeBuffer(Buffer.alloc(16))
        .writeUVarIntString(topic)
        .writeUVarInt(0)
        .writeBoolean(false)
        .writeBoolean(false)
        .writeUVarInt(0),
  }
}

function decodeMetadata(payload: Buffer): TopicMetadata | null {
  const reader = new Decoder(payload)
  reader.readTaggedFields()
  reader.readInt32() // throttle time
  reader.readUVarIntArray(() => {
    reader.readInt32()
    reader.readUVarIntString()
    reader.readInt32()
    reader.readUVarIntString()
    reader.readTaggedFields()
  })
  reader.readUVarIntString() // cluster id
  reader.readInt32() // controller
  const topics = reader.readUVarIntArray(() => {
    const errorCode = reader.readInt16()
    const name = reader.readUVarIntString()
    const id = reader.readBytes(16).toString('hex')
    reader.readBytes(1) // internal
    const partitions = reader.readUVarIntArray(() => {
      reader.readBytes(2 + 4 + 4 + 4)
      for (let list = 0; list < 3; list += 1) reader.readUVarIntArray(() => reader.readInt32())
      reader.readTaggedFields()
    })
    reader.readInt32()
    reader.readTaggedFields()
    return { errorCode, name, id, partitions: partitions.length }
  })
  const found = topics[0]
  if (found === undefined || found.errorCode === 3) return null
  check(found.errorCode, String(found.name))
  return { id: found.id, partitions: found.partitions }
}
