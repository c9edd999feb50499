// One connection to a Kafka broker. It uses kafkajs's internal classes, because the public ones retry and reconnect.
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import Broker from 'kafkajs/src/broker/index.js'
import filterAbortedMessages from 'kafkajs/src/consumer/filterAbortedMessages.js'
import ConnectionPool from 'kafkajs/src/network/connectionPool.js'
import type { DatabaseHost, DatabaseUrl } from '#protocol/database-url.ts'
import { requiresTls } from '#protocol/tls-settings.ts'
import { messageOf } from '#runtime/errors.ts'
import { silentLogger, stopIdlePolling } from '#runtime/kafkajs.ts'
import { type Attempt, connectTimeoutMs } from './attempt.ts'
import { DriverError } from './driver.ts'
import { missingGrant, rejectedLogin } from './access-errors.ts'
import { tlsOptions } from './tls.ts'

export const withoutAborted: (batch: Batch) => Batch['messages'] = filterAbortedMessages

interface Batch {
  messages: { offset: string; key: Buffer | null; value: Buffer | null; headers: object; isControlRecord: boolean }[]
}
interface Topic {
  topic: string
  partitionMetadata: { partitionId: number; replicas: number[]; isr: number[] }[]
}
type OfPartition<Reply> = [{ partitions: [Reply] }]
interface Replies {
  metadata: {
    brokers: (DatabaseHost & { nodeId: number })[]
    clusterId: string
    controllerId: number
    topicMetadata: [Topic, ...Topic[]]
  }
  listGroups: { groups: { groupId: string }[] }
  listOffsets: { responses: OfPartition<{ offset: string }> }
  fetch: { responses: OfPartition<Batch> }
  produce: { topics: OfPartition<{ baseOffset: string }> }
  createTopics: unknown
  deleteTopics: unknown
}

const grants: Partial<Record<keyof Replies, string>> = {
  fetch: 'READ',
  produce: 'WRITE',
  createTopics: 'CREATE',
  deleteTopics: 'DELETE',
}

type KafkaError = Error & { type?: string; errors?: KafkaError[] }

/** Returns a rejection handler that yields null for the errors with these names in the Kafka protocol. */
export function ignoring(...types: readonly string[]) {
  return (error: KafkaError): null => {
    if (types.includes(error.type ?? '')) return null
    throw error
  }
}

export function connectBroker(url: DatabaseUrl, { host, port }: DatabaseHost) {
  const { user: username, password, parameters, tls, path: topic } = url
  const pool = new ConnectionPool({
    host,
    port,
    sasl: username === '' ? null : { mechanism: parameters['sasl.mechanism'] ?? 'SCRAM-SHA-512', username, password },
    logger: silentLogger,
    clientId: 'firedrill',
    connectionTimeout: connectTimeoutMs,
    enforceRequestTimeout: false,
    socketFactory: ({ onConnect }: { onConnect: () => void }) =>
      requiresTls(tls)
        ? connectTls({ host, port, ...tlsOptions(tls, host) }, onConnect).setNoDelay()
        : connect({ host, port, noDelay: true }, onConnect),
  })
  const [connection] = pool.pool
  // The pool would reconnect, and open a second connection for fetches.
  pool.send = ({ request, response }: { request: { apiName: string }; response: object }) => {
    // The parser would discard the list of brokers if the topic is missing or any partition has no leader.
    if (request.apiName === 'Metadata') response = { ...response, parse: (decoded: unknown) => decoded }
    return connection.send({ request, response })
  }
  stopIdlePolling(connection.requestQueue)
  const broker = new Broker({ connectionPool: pool, logger: silentLogger, allowAutoTopicCreation: false })

  return {
    open: (): Promise<void> =>
      broker.connect().catch((error: Error) => {
        if (!/SASL/.test(error.message) || /connect/i.test(error.message)) throw error
        throw rejectedLogin(`${error.message} (see also the URL parameter sasl.mechanism)`)
      }),
    call: async <Name extends keyof Replies>(attempt: Attempt, name: Name, request: object): Promise<Replies[Name]> => {
      try {
        return await attempt.send(() => broker[name](request))
      } catch (thrown) {
        const error = (thrown as KafkaError).errors?.[0] ?? (thrown as KafkaError)
        if (error.type === 'TOPIC_AUTHORIZATION_FAILED')
          throw missingGrant('not authorized', `${grants[name] ?? 'DESCRIBE'} on the topic ${topic}`)
        // Other errors, including NOT_LEADER_OR_FOLLOWER, can also arise after the append.
        throw error.type === 'NOT_ENOUGH_REPLICAS' ? new DriverError(messageOf(error), { outcome: 'failed' }) : error
      }
    },
    isClosed: (): boolean => !connection.isConnected(),
    close: (): void => void connection.socket?.destroy(new Error('closed')),
  }
}
