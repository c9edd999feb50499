// The interface to one Kafka broker, implemented by services/shared/clients/kafka-session.ts.
// After any error, callers must open a new session and check the topic ID again: if the cluster was recreated, their
// stored offsets are invalid.
import type { TopicMetadata } from '#databases/kafka/client.ts'

export interface KafkaRecord {
  readonly key: string | null
  readonly value: Buffer | null
  readonly headers: Readonly<Record<string, string>>
}

export interface FetchedRecord extends KafkaRecord {
  readonly offset: number
}

export interface FetchedPartition {
  readonly partition: number
  /** Records from the requested offset onwards, in order; empty if there are none yet. */
  readonly records: readonly FetchedRecord[]
  /** The offset for the next fetch. */
  readonly nextOffset: number
  /** End of the log when the broker answered. */
  readonly endOffset: number
}

/** Every method rejects with KafkaError. */
export interface KafkaSession {
  /** Creates the topic if necessary, and waits until all its partitions are writable. */
  ensureTopic(topic: string, shape: { readonly partitions: number; readonly compacted: boolean }): Promise<void>
  /** Null if there is no such topic. */
  topic(topic: string): Promise<TopicMetadata | null>
  /** Offsets of the oldest record and of the next one to come. */
  offsets(topic: string, partition: number): Promise<{ readonly first: number; readonly end: number }>
  /**
   * Appends records in order and returns the offset of the last one in each partition. Not atomic: after an error, the
   * broker may have stored some of them.
   */
  produce(topic: string, records: ReadonlyMap<number, readonly KafkaRecord[]>): Promise<ReadonlyMap<number, number>>
  /** Waits up to `waitMs` for a record at or after the given offset of any partition. */
  fetch(topic: string, from: ReadonlyMap<number, number>, waitMs: number): Promise<readonly FetchedPartition[]>
  close(): void
}

export type KafkaErrorCode =
  | 'connection'
  | 'time-out'
  | 'unknown-topic'
  | 'offset-out-of-range'
  | 'not-ready'
  | 'refused'

export class KafkaError extends Error {
  readonly code: KafkaErrorCode
  constructor(code: KafkaErrorCode, message: string) {
    super(message)
    this.name = 'KafkaError'
    this.code = code
  }
}

/** @param onLost called if the connection ends before the session is closed */
export type OpenKafka = (authority: string, onLost?: () => void) => Promise<KafkaSession>

/** Wraps `open` so that its sessions prepend `prefix` to every topic name. */
export function withTopicPrefix(prefix: string, open: OpenKafka): OpenKafka {
  return async (authority, onLost) => {
    const session = await open(authority, onLost)
    return {
      ensureTopic: (topic, shape) => session.ensureTopic(prefix + topic, shape),
      topic: (topic) => session.topic(prefix + topic),
      offsets: (topic, partition) => session.offsets(prefix + topic, partition),
      produce: (topic, records) => session.produce(prefix + topic, records),
      fetch: (topic, from, waitMs) => session.fetch(prefix + topic, from, waitMs),
      close: () => session.close(),
    }
  }
}
