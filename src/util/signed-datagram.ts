// An authenticated datagram: 32 bytes of HMAC-SHA256, then the signed JSON.
import { createHmac, timingSafeEqual } from 'node:crypto'
import { parseJson } from './parse-json.ts'

const macBytes = 32
const macOf = (body: Buffer, key: string): Buffer => createHmac('sha256', key).update(body).digest()

export function signDatagram(value: unknown, key: string): Buffer {
  const body = Buffer.from(JSON.stringify(value))
  return Buffer.concat([macOf(body, key), body])
}

/** Returns the datagram's value, or null if it is malformed or not signed with `key`. */
export function verifyDatagram(datagram: Buffer, key: string): unknown {
  const body = datagram.subarray(macBytes)
  const isSigned = body.length > 0 && timingSafeEqual(macOf(body, key), datagram.subarray(0, macBytes))
  return isSigned ? parseJson(body.toString()) : null
}
