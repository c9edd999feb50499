// Tunes a bridge's sessions with remote brokers for low lag and for quick recovery after a partition.
import type { FetchedPartition, KafkaSession, OpenKafka } from '#services/shared/clients/kafka.ts'
import { repeat } from '#util/repeat.ts'

/** TCP would retransmit a lost SYN only after 1 s (RFC 6298). */
const dialEveryMs = 150
/** A dead connection is detected only when its long poll is overdue. */
const maxPollMs = 1000

/**
 * Wraps `open` so that it starts overlapping attempts until one succeeds, as in RFC 8305. It never rejects.
 * @param used the partitions that can have records; fetching an empty one still costs CPU time
 */
export function eagerSource(open: OpenKafka, used: readonly number[]): OpenKafka {
  return (authority) =>
    new Promise((resolve) => {
      let isConnected = false
      const dial = async (): Promise<void> => {
        const session = await open(authority).catch(() => null)
        if (session === null || isConnected) return session?.close()
        isConnected = true
        timer.stop()
        resolve(withReadAhead(session, used))
      }
      const timer = repeat({ everyMs: dialEveryMs }, () => void dial())
      void dial()
    })
}

/** Sends the next fetch at once, so that it crosses the WAN while the caller stores the previous records. */
function withReadAhead(session: KafkaSession, used: readonly number[]): KafkaSession {
  const fetch = session.fetch.bind(session)
  let ahead: { readonly request: string; readonly reply: Promise<readonly FetchedPartition[]> } | null = null
  session.fetch = async (topic, requested) => {
    const from = new Map([...requested].filter(([partition]) => used.includes(partition)))
    const describe = (offsets: typeof from): string => JSON.stringify([topic, ...offsets])
    const fetched = await (ahead?.request === describe(from) ? ahead.reply : fetch(topic, from, maxPollMs))
    const next = new Map([...from, ...fetched.map(({ partition, nextOffset }) => [partition, nextOffset] as const)])
    ahead = { request: describe(next), reply: fetch(topic, next, maxPollMs) }
    // The next call reports the error, if there is a next call.
    ahead.reply.catch(() => {})
    return fetched
  }
  return session
}
