// The WAN is the upstream DNS server of the world's containers, and fails every query. Otherwise, Docker before 26 may
// forward queries from internal networks through the host (CVE-2024-29018). An unused address would also prevent that,
// but Docker 20.10 then sends no response, so every failed lookup would wait for a timeout.
const headerBytes = 12
const flags = { response: 0x8000, opcodeAndRecursionDesired: 0x7900, recursionAvailable: 0x80, serverFailure: 2 }

/** Returns SERVFAIL, as Docker 28 does on an internal network. Null if the message is not a query. */
export function failQuery(query: Buffer): Buffer | null {
  if (query.length < headerBytes || (query.readUInt16BE(2) & flags.response) !== 0) return null
  const reply = Buffer.from(query)
  const copied = query.readUInt16BE(2) & flags.opcodeAndRecursionDesired
  reply.writeUInt16BE(copied | flags.response | flags.recursionAvailable | flags.serverFailure, 2)
  return reply
}
