// Standby status updates (PostgreSQL manual, "Streaming Replication Protocol").
import { messageTypes } from './replication-framing.ts'

const code = (letter: string): number => letter.charCodeAt(0)
/** XLogData header: type, start LSN, server's end LSN and server time. */
const walHeaderBytes = 25
const replyBytes = 34
/** Type and length of the enclosing `CopyData` message. */
const frameBytes = 5

/**
 * The end LSN of the WAL in a message; null for a message without WAL, such as a keepalive.
 * @param message the content of a `CopyData` message of the server
 */
export function endOfWalIn(message: Uint8Array): bigint | null {
  if (message[0] !== code('w')) return null
  const view = new DataView(message.buffer, message.byteOffset, message.length)
  return view.getBigUint64(1) + BigInt(message.length - walHeaderBytes)
}

/** Builds a `CopyData` message that reports all WAL up to `lsn` as written, flushed and applied. */
export function statusUpdate(lsn: bigint): Uint8Array {
  const reply = new Uint8Array(frameBytes + replyBytes)
  const view = new DataView(reply.buffer)
  reply[0] = messageTypes.copyData
  view.setUint32(1, 4 + replyBytes)
  reply[frameBytes] = code('r')
  for (const offset of [1, 9, 17]) view.setBigUint64(frameBytes + offset, lsn)
  return reply
}

/**
 * The flush LSN of a whole `CopyData` message with a status update; null for any other message, and for an update that
 * requests a reply.
 */
export function flushPositionIn(message: Uint8Array): bigint | null {
  const isUpdate =
    message.length === frameBytes + replyBytes &&
    message[0] === messageTypes.copyData &&
    message[frameBytes] === code('r')
  if (!isUpdate || message.at(-1) !== 0) return null
  return new DataView(message.buffer, message.byteOffset).getBigUint64(frameBytes + 9)
}
