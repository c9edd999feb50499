/** Offsets inside an IPv4 header. */
export const ipv4 = { totalLength: 2, fragment: 6, protocol: 9, checksum: 10, source: 12, destination: 16 } as const

/** True if the bytes at `at` are one complete IPv4 packet with a valid header. */
export function isIpv4Packet(view: DataView, at: number, length: number): boolean {
  if (length < 20) return false
  const first = view.getUint8(at)
  const headerLength = (first & 15) * 4
  return (
    first >>> 4 === 4 &&
    headerLength >= 20 &&
    headerLength <= length &&
    view.getUint16(at + ipv4.totalLength) === length
  )
}
