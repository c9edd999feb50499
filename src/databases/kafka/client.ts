// One connection to a Kafka broker. It uses the internal classes of kafkajs 2.2.4, because the public ones retry,
// reconnect silently, run a 1 ms timer for each connection, and do not support topic IDs.
import { connect } from 'node:net'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import Broker from 'kafkajs/src/broker/index.js'
import filterAbortedMessages from 'kafkajs/src/consumer/filterAbortedMessages.js'
import ConnectionPool from 'kafkajs/src/network/connectionPool.js'
import Decoder from 'kafkajs/src/protocol/decoder.js'
import Encoder from 'kafkajs/src/protocol/encoder.js'
import { createErrorFromCode } from 'kafkajs/src/protocol/error.js'
import type { DatabaseHost } from '#schema/topology/database-url.ts'

export interface Batch {
  partition: number
  highWatermark: string
  messages: {
    offset: string
    key: Buffer | null
    value: Buffer | null
    headers: Record<string, Buffer | Buffer[] | null>
    isControlRecord: boolean
  }[]
}
interface Topic {
  topic: string
  partitionMetadata: { partitionId: number; replicas: number[]; isr: number[] }[]
}
type OfTopic<Reply> = [{ partitions: [Reply, ...Reply[]] }]

/** The reply type of each method of kafkajs's Broker class. See that class for the requests. */
export interface Replies {
  metadata: {
    brokers: (DatabaseHost & { nodeId: number })[]
    clusterId: string
    controllerId: number
    topicMetadata: [Topic, ...Topic[]]
  }
  listGroups: { groups: { groupId: string }[] }
  listOffsets: { responses: OfTopic<{ offset: string }> }
  fetch: { errorCode?: number; responses: OfTopic<Batch> }
  produce: { topics: OfTopic<{ partition: number; baseOffset: string }> }
  createTopics: unknown
  deleteTopics: unknown
}

/** The broker's own errors have a `type` and a `code`: https://kafka.apache.org/protocol.html#protocol_error_codes */
export type BrokerError = Error & { type?: string; code?: number; errors?: BrokerError[] }

export interface TopicMetadata {
  /** Kafka's own ID of the topic (32 hex digits). It changes when the topic, or its cluster, is recreated. */
  readonly id: string
  readonly partitions: number
}

export interface ClientOptions extends DatabaseHost {
  readonly connectTimeoutMs: number
  readonly sasl?: { readonly mechanism: string; readonly username: string; readonly password: string } | undefined
  readonly tls?: ConnectionOptions | undefined
  /** The version of each request, by API key. This saves the round trip that asks the broker for them. */
  readonly versions?: Readonly<Record<number, { readonly maxVersion: number }>>
}

export type KafkaClient = ReturnType<typeof createKafkaClient>

export const withoutAborted: (batch: Batch) => Batch['messages'] = filterAbortedMessages

/** Returns a rejection handler that yields null for the errors with these names in the Kafka protocol. */
export function ignoring(...types: readonly string[]) {
  return (error: BrokerError): null => {
    if (types.includes(error.type ?? '')) return null
    throw error
  }
}

const ignore = (): void => {}
const logger = { namespace: () => logger, debug: ignore, info: ignore, warn: ignore, error: ignore }

/** Requests may overlap, and have no time limit. The client never reconnects. */
export function createKafkaClient({ host, port, connectTimeoutMs, sasl, tls, versions }: ClientOptions) {
  const pool = new ConnectionPool({
    host,
    port,
    sasl,
    logger,
    clientId: 'firedrill',
    connectionTimeout: connectTimeoutMs,
    enforceRequestTimeout: false,
    socketFactory: ({ onConnect }: { onConnect: () => void }) =>
      tls === undefined
        ? connect({ host, port, noDelay: true, keepAlive: true }, onConnect)
        : connectTls({ host, port, ...tls }, onConnect).setNoDelay(),
  })
  const [connection] = pool.pool
  // Bypass the pool's own `send`, which would reconnect and would open a second connection for fetches.
  pool.send = ({ request, response }: { request: { apiName: string }; response: object }) => {
    // The parser would discard the list of brokers if the topic is missing or any partition has no leader.
    if (request.apiName === 'Metadata') response = { ...response, parse: (decoded: unknown) => decoded }
    return connection.send({ request, response })
  }
  // kafkajs polls for throttled requests every millisecond, even when there are none.
  const queue = connection.requestQueue
  const schedule = queue.scheduleCheckPendingRequests.bind(queue)
  queue.scheduleCheckPendingRequests = () => queue.pending.length > 0 && schedule()
  const broker = new Broker({ connectionPool: pool, logger, versions, allowAutoTopicCreation: false })

  return {
    open: (): Promise<void> => broker.connect(),
    /** @throws BrokerError */
    call: <Name extends keyof Replies>(name: Name, request: object): Promise<Replies[Name]> =>
      broker[name](request).catch((error: BrokerError) => Promise.reject(error.errors?.[0] ?? error)),
    /** @throws BrokerError, also if the topic does not exist */
    async describeTopic(topic: string): Promise<TopicMetadata> {
      const { errorCode, ...metadata } = await pool.send({
        request: { apiKey: 3, apiVersion: 12, apiName: 'Metadata', encode: async () => encodeMetadata(topic) },
        response: { decode: async (payload: Buffer) => decodeMetadata(payload) },
      })
      if (errorCode !== 0) throw createErrorFromCode(errorCode)
      return metadata
    },
    /** Call this after `open`. */
    onClose: (listener: () => void): void => void connection.socket.once('close', listener),
    isClosed: (): boolean => !connection.isConnected(),
    /** Rejects the pending requests. */
    close: (): void => void connection.socket?.destroy(new Error('closed')),
  }
}

// Topic IDs require Metadata v12 (KIP-516), but kafkajs supports only v6. The v12 request header ends with tagged
// fields, which kafkajs does not write, so they are written here at the start of the body.
function encodeMetadata(topic: string): unknown {
  return new Encoder()
    .writeUVarInt(0)
    .writeUVarInt(2)
    .writeBuffer(Buffer.alloc(16))
    .writeUVarIntString(topic)
    .writeUVarInt(0)
    .writeBoolean(false)
    .writeBoolean(false)
    .writeUVarInt(0)
}

function decodeMetadata(payload: Buffer): TopicMetadata & { readonly errorCode: number } {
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
  const [topic] = reader.readUVarIntArray(() => {
    const errorCode = reader.readInt16()
    reader.readUVarIntString() // name
    const id = reader.readBytes(16).toString('hex')
    reader.readBytes(1) // internal
    const partitions = reader.readUVarIntArray(() => {
      reader.readBytes(2 + 4 + 4 + 4)
      for (let list = 0; list < 3; list += 1) reader.readUVarIntArray(() => reader.readInt32())
      reader.readTaggedFields()
    })
    reader.readInt32()
    reader.readTaggedFields()
    return { errorCode, id, partitions: partitions.length }
  })
  return topic
}
