// Gives the WAN's DNS server the search domains, the secrets and the Docker resolver of its container.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { ports } from '#schema/topology/sites.ts'
import { redactor } from '#util/secrets.ts'

const dockerResolver = '127.0.0.11'
const forwardWithinMs = 5000
/** A shorter part of a name could match a secret by chance. */
const minSecretLength = 8

/** Docker gives every container the search domains of its host. */
export function readSearchDomains(): readonly string[] {
  return /^search\s+(.*)/m.exec(readFileSync('/etc/resolv.conf', 'utf8'))?.[1]?.split(/\s+/) ?? []
}

/**
 * Returns a function that hides secrets in a DNS name. It ignores case, because DNS names are converted to lower case.
 * If a secret is a URL, the ordinary words of its host name stay visible, as they do in a log.
 */
export function maskFor(secrets: readonly string[]): (name: string) => string {
  const redact = redactor(secrets.map((secret) => secret.toLowerCase()))
  const tokens = secrets
    .flatMap((secret) => secret.split(/[^\w-]/))
    .filter((part) => part.length >= minSecretLength && /[A-Z\d]/.test(part))
    .map((part) => part.toLowerCase())
  const maskLabel = (label: string): string => (tokens.some((token) => label.includes(token)) ? '***' : label)
  return (name) => redact(name.split('.').map(maskLabel).join('.'))
}

async function forwardDatagram(query: Buffer, signal: AbortSignal): Promise<Buffer> {
  await using socket = createSocket('udp4')
  socket.send(query, ports.dns, dockerResolver)
  const [response] = (await once(socket, 'message', { signal })) as [Buffer]
  return response
}

async function forwardStream(query: Buffer, signal: AbortSignal): Promise<Buffer | null> {
  const socket = connect({ host: dockerResolver, port: ports.dns, signal })
  socket.write(Buffer.concat([Buffer.of(query.length >> 8, query.length), query]))
  let received = Buffer.alloc(0)
  for await (const chunk of socket) {
    received = Buffer.concat([received, chunk as Buffer])
    if (received.length >= 2 && received.length >= 2 + received.readUInt16BE()) return received.subarray(2)
  }
  return null
}

/**
 * Forwards a query to Docker's resolver. Only the WAN has a network from which Docker passes queries on to the host's
 * DNS servers. Returns null if there is no response.
 */
export function forwardQuery(query: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | null> {
  const forward = transport === 'udp' ? forwardDatagram : forwardStream
  return forward(query, AbortSignal.timeout(forwardWithinMs)).catch(() => null)
}
