// HTTP CONNECT handler of the gateway. It tunnels the harness to any host in any site, bypassing the emulated links.
import type { IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { addressOf, type AddressPlan, hostsOf, isSite } from '#protocol/layout.ts'
import { siteHosts } from '#protocol/sites.ts'
import type { Log } from '#runtime/log.ts'
import { MalformedRequest } from '#runtime/malformed.ts'
import { wanAddress } from './network.ts'

const connectTimeoutMs = 3000

const phrases = {
  400: 'Bad Request',
  407: 'Proxy Authentication Required',
  502: 'Bad Gateway',
  504: 'Gateway Timeout',
} as const

function refuse(client: Duplex, status: keyof typeof phrases, error: string, reason: string): void {
  const body = JSON.stringify({ error, reason })
  const challenge = status === 407 ? 'proxy-authenticate: Bearer\r\n' : ''
  client.end(
    `HTTP/1.1 ${status} ${phrases[status]}\r\ncontent-type: application/json\r\n${challenge}` +
      `content-length: ${Buffer.byteLength(body)}\r\nconnection: close\r\n\r\n${body}`,
  )
}

/**
 * Resolves a target such as `postgres.a:5432` to its address and to the WAN's source address in that site.
 * @throws MalformedRequest if the host, site or port is invalid
 */
export function connectTarget(
  text: string,
  plan: AddressPlan,
): { readonly host: string; readonly port: number; readonly localAddress: string } {
  const match = /^([a-z]+)\.([a-z0-9]+):(\d{1,5})$/.exec(text)
  const expected = `expected <host>.<site>:<port>, such as postgres.a:5432, found ${JSON.stringify(text)}`
  if (match === null) throw new MalformedRequest(`CONNECT target: ${expected}`)
  const [, host = '', site = '', portText] = match
  const port = Number(portText)
  if (port < 1 || port > 65_535) throw new MalformedRequest(`CONNECT target, port: ${expected}`)
  if (!isSite(plan, site)) throw new MalformedRequest(`CONNECT target, site: ${expected}`)
  const hosts: Readonly<Record<string, number>> = {
    ...hostsOf(plan, site),
    wan: siteHosts.wan,
  }
  const number = Object.hasOwn(hosts, host) ? hosts[host] : undefined
  if (number === undefined) {
    throw new MalformedRequest(
      `CONNECT target, host: expected one of ${Object.keys(hosts).join(', ')} in site ${site}, found ${host}`,
    )
  }
  return { host: addressOf(plan, site, site, number), port, localAddress: wanAddress(plan, site) }
}

/** Handles one CONNECT. The stream ends when either side does. */
export function handleConnect(options: {
  readonly request: IncomingMessage
  readonly client: Duplex
  readonly head: Buffer
  readonly authorized: boolean
  readonly tokenDescription: string
  readonly plan: AddressPlan
  readonly log: Log
}): void {
  const { request, client, head, plan, log } = options
  client.on('error', () => client.destroy())
  if (!options.authorized) {
    refuse(
      client,
      407,
      'unauthorized',
      `the proxy-authorization header is missing or invalid; use ${options.tokenDescription}`,
    )
    return
  }
  let target: ReturnType<typeof connectTarget>
  try {
    target = connectTarget(request.url ?? '', plan)
  } catch (error) {
    refuse(client, 400, 'malformed', (error as Error).message)
    return
  }
  const upstream = connect({ ...target, noDelay: true, allowHalfOpen: true })
  const timer = setTimeout(() => {
    upstream.destroy()
    refuse(client, 504, 'unreachable', `${request.url} did not respond within ${connectTimeoutMs} ms`)
  }, connectTimeoutMs)
  const onRefused = (error: Error): void => {
    clearTimeout(timer)
    refuse(client, 502, 'unreachable', `${request.url}: ${error.message}`)
  }
  upstream.once('error', onRefused)
  client.once('close', () => {
    clearTimeout(timer)
    upstream.destroy()
  })
  upstream.once('connect', () => {
    clearTimeout(timer)
    upstream.off('error', onRefused)
    upstream.on('error', () => client.destroy())
    upstream.once('close', () => client.destroy())
    client.write('HTTP/1.1 200 Connection established\r\n\r\n')
    if (head.length > 0) upstream.write(head)
    upstream.pipe(client)
    client.pipe(upstream)
    log.debug({ target: request.url }, 'tunnel established')
  })
}
