// The message framing that a replication proxy needs (PostgreSQL manual, "Frontend/Backend Protocol", version 3).

/** One byte for the type and four for the length. */
const headerBytes = 5
/** Upper bound on a walreceiver message. The longest is the startup packet. */
const maxRequestBytes = 65_536

const protocolVersion = 0x00030000

const code = (letter: string): number => letter.charCodeAt(0)

/** The first byte of a message. */
export const messageTypes = {
  query: code('Q'),
  copyData: code('d'),
  copyDone: code('c'),
  copyBoth: code('W'),
  error: code('E'),
  readyForQuery: code('Z'),
  terminate: code('X'),
} as const

/** Position in the server's stream: `left` bytes remain of a message of `type`. 0 means a message boundary. */
export type FramePosition = { type: number; left: number }

function lengthAt(bytes: Uint8Array, offset: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(offset)
}

/**
 * Parses the message header at `offset`. Returns null if it is incomplete.
 * @throws Error if the length is below 4, the size of the length field
 */
export function messageAt(bytes: Uint8Array, offset: number): FramePosition | null {
  const type = bytes[offset]
  if (type === undefined || bytes.length - offset < headerBytes) return null
  const length = lengthAt(bytes, offset + 1)
  if (length < 4) throw new Error(`invalid message length ${length}: must be at least 4`)
  return { type, left: 1 + length }
}

/**
 * Splits walreceiver bytes into complete messages and a remainder. The startup packet has no type byte.
 * @param hasStarted whether the startup packet has already been consumed
 * @throws Error if a message length is out of range
 */
export function takeMessages(bytes: Uint8Array, hasStarted: boolean): { messages: Uint8Array[]; rest: Uint8Array } {
  const messages: Uint8Array[] = []
  let offset = 0
  for (;;) {
    const typeBytes = hasStarted || messages.length > 0 ? 1 : 0
    if (bytes.length - offset < typeBytes + 4) break
    const length = lengthAt(bytes, offset + typeBytes)
    if (length < 4 || length > maxRequestBytes)
      throw new Error(`invalid walreceiver message length ${length}: must be 4 to ${maxRequestBytes}`)
    const end = offset + typeBytes + length
    if (end > bytes.length) break
    messages.push(bytes.subarray(offset, end))
    offset = end
  }
  return { messages, rest: bytes.subarray(offset) }
}

export function concatBytes(left: Uint8Array, right: Uint8Array): Uint8Array {
  if (left.length === 0) return right
  const both = new Uint8Array(left.length + right.length)
  both.set(left)
  both.set(right, left.length)
  return both
}

export function bytesEqual(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && left.every((byte, index) => byte === right[index])
}

/** A simple query, as libpq's `PQsendQuery` writes it; ASCII only. */
export function encodeQuery(text: string): Uint8Array {
  const length = 4 + text.length + 1
  const bytes = new Uint8Array(1 + length)
  bytes[0] = messageTypes.query
  new DataView(bytes.buffer).setUint32(1, length)
  for (let index = 0; index < text.length; index += 1) bytes[headerBytes + index] = text.charCodeAt(index)
  return bytes
}

/** A startup packet of protocol 3.0, with its parameters in the order in which they are given; ASCII only. */
export function startupPacket(parameters: Readonly<Record<string, string>>): Uint8Array {
  const text = Object.entries(parameters).map(([key, value]) => `${key}\0${value}\0`)
  const body = `${text.join('')}\0`
  const bytes = new Uint8Array(8 + body.length)
  const header = new DataView(bytes.buffer)
  header.setUint32(0, bytes.length)
  header.setUint32(4, protocolVersion)
  for (let index = 0; index < body.length; index += 1) bytes[8 + index] = body.charCodeAt(index)
  return bytes
}

/** Returns the text of a simple query, the parameters of a startup packet, or the type of any other message. */
export function describeMessage(message: Uint8Array): string {
  if (message[0] === 0)
    return String.fromCharCode(...message.subarray(8))
      .replaceAll('\0', ' ')
      .trim()
  if (message[0] !== messageTypes.query) return `message ${String.fromCharCode(message[0] ?? 0)}`
  return String.fromCharCode(...message.subarray(headerBytes, -1))
}

/** The SQLSTATE (field C) of a complete ErrorResponse; null if absent. */
export function sqlStateOf(message: Uint8Array): string | null {
  const fields = String.fromCharCode(...message.subarray(headerBytes)).split('\0')
  return fields.find((field) => field.startsWith('C'))?.slice(1) ?? null
}

/** The CopyDone message, as `PQputCopyEnd` writes it. */
export const copyDone: Uint8Array = Uint8Array.of(messageTypes.copyDone, 0, 0, 0, 4)
