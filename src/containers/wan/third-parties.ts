// The WAN is the upstream DNS server of the world's containers. It records the third parties that they look up, fails
// those lookups, and plays a third party that never answers (contributing/fault-injection.md#third-parties).
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import * as dnsPacket from 'dns-packet'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import {
  forwardingProbe,
  hangingPrefix,
  type HangReply,
  type HangRequest,
  hangRequest,
  probeNameOf,
  type ThirdPartyLookup,
} from '#schema/world/third-parties.ts'
import { expectShape } from '#util/malformed.ts'
import type { DnsMessageHandler } from '../steering/dns/listener.ts'
import { byId } from './ledger.ts'

export interface ThirdPartySettings {
  /** The names of the stack's services, including those that do not run. */
  readonly stackNames: readonly string[]
  readonly searchDomains: readonly string[]
  /** Returns a function that hides the secrets in a name. */
  readonly readMask: () => (name: string) => string
  /** Forwards a query to the real DNS, for a service that has internet access. */
  readonly forward: (query: Buffer, transport: 'udp' | 'tcp') => Promise<Buffer | null>
}

interface Lookups {
  count: number
  lastMs: number
}

interface Hang extends HangReply {
  readonly callers: readonly string[]
  readonly covers: (name: string) => boolean
  readonly server: Server
  readonly sockets: Set<Socket>
}

const responseCodes = { noError: 0, serverFailure: 2, nameError: 3 }
/**
 * The most host names that are recorded for each client address, because a crawler could look up any number of them.
 */
const maxNames = 1000
/** The TCP keepalive delay of hanging connections, which detects those that their clients have abandoned. */
const keepAliveMs = 30_000
/** Matches a host name with a dot. A name without one is that of a service. */
const hostName = /^([a-z\d_-]+\.)+[a-z][a-z\d-]*$/
const localName = /\.(localhost|localdomain|arpa|firedrill\.test)$/

function decodeQuery(message: Buffer): dnsPacket.Packet | null {
  try {
    const query = dnsPacket.decode(message)
    return query.type === 'query' && query.questions?.length === 1 ? query : null
  } catch {
    return null
  }
}

/** Builds a response without an SOA record, so that no cache may keep a failure (RFC 2308). */
function respond({ id, flags = 0, questions }: dnsPacket.Packet, code: number, answers: dnsPacket.Answer[] = []) {
  const own = dnsPacket.AUTHORITATIVE_ANSWER | dnsPacket.RECURSION_AVAILABLE | code
  return dnsPacket.encode({
    type: 'response',
    id,
    flags: (flags & dnsPacket.RECURSION_DESIRED) | own,
    questions,
    answers,
  })
}

export class ThirdParties {
  readonly #settings: ThirdPartySettings
  /** The lookups, by address and name. */
  readonly #lookups = new Map<string, Map<string, Lookups>>()
  readonly #hangs = new Map<string, Hang>()
  readonly #healed: Hang[] = []
  #hangCount = 0
  /** The addresses that have internet access. */
  online: readonly string[] = []

  constructor(settings: ThirdPartySettings) {
    this.#settings = settings
  }

  readonly answer: DnsMessageHandler = (message, transport, client) => {
    const query = decodeQuery(message)
    if (query === null) return null
    if (this.online.includes(client)) return this.#settings.forward(message, transport)
    const question = query.questions![0]!
    const name = question.name.toLowerCase()
    const isThirdParty = this.#isThirdParty(client, name)
    const hang = this.#hangs
      .values()
      .find(
        (candidate) =>
          candidate.callers.includes(client) &&
          (name === probeNameOf(candidate) || (isThirdParty && candidate.covers(name))),
      )
    const address = name === forwardingProbe.name ? forwardingProbe.address : hang?.address
    if (address !== undefined) {
      const record = { type: 'A', name: question.name, ttl: 0, data: address } as const
      return respond(query, responseCodes.noError, question.type === 'A' ? [record] : [])
    }
    if (question.type === 'A') this.#record(client, name)
    // A name of the stack gets SERVFAIL (a temporary failure), because a service that is down may return. An outside
    // name gets NXDOMAIN, because musl would ignore SERVFAIL and wait 5 s for another answer.
    const isUnknown = this.#isOutside(this.#withoutSearchDomain(client, name))
    return respond(query, isUnknown ? responseCodes.nameError : responseCodes.serverFailure)
  }

  #record(client: string, name: string): void {
    const names = this.#lookups.get(client) ?? new Map<string, Lookups>()
    this.#lookups.set(client, names)
    const count = names.get(name)?.count ?? 0
    if (count > 0 || names.size < maxNames) names.set(name, { count: count + 1, lastMs: performance.now() })
  }

  #isOutside(name: string): boolean {
    return hostName.test(name) && !localName.test(name) && !this.#settings.stackNames.includes(name)
  }

  /**
   * Removes the search domain that a resolver appended after a lookup had failed. It does so only if the rest is a
   * service name or was looked up before, because a real host may be in such a domain too.
   */
  #withoutSearchDomain(client: string, name: string): string {
    const { searchDomains, stackNames } = this.#settings
    const stems = searchDomains.flatMap((domain) =>
      name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : [],
    )
    return stems.find((stem) => stackNames.includes(stem) || this.#lookups.get(client)?.has(stem)) ?? name
  }

  #isThirdParty(client: string, name: string): boolean {
    return this.#isOutside(name) && this.#withoutSearchDomain(client, name) === name
  }

  #lookupsOf(client: string): readonly (readonly [string, Lookups])[] {
    return [...(this.#lookups.get(client) ?? [])].filter(([name]) => this.#isThirdParty(client, name))
  }

  /** Several entries may have the same host, if their names differ only in a secret. */
  list(): readonly ThirdPartyLookup[] {
    const mask = this.#settings.readMask()
    return [...this.#lookups.keys()].flatMap((address) =>
      this.#lookupsOf(address).map(([name, { count }]) => ({ address, host: mask(name), count })),
    )
  }

  /** Starts a hang. Its server accepts every connection and reads from it, but neither answers nor closes. */
  async hang(id: string, { callers, host, except }: HangRequest): Promise<HangReply> {
    const mask = this.#settings.readMask()
    const covers = (name: string): boolean =>
      host === undefined ? !except.includes(mask(name)) : [name, mask(name)].includes(host)
    const sockets = new Set<Socket>()
    const options = { allowHalfOpen: true, keepAlive: true, keepAliveInitialDelay: keepAliveMs }
    const server = createServer(options, (socket) => {
      sockets.add(socket)
      socket.on('error', () => {})
      socket.on('close', () => sockets.delete(socket))
      socket.resume()
    })
    await once(server.listen(0, '0.0.0.0'), 'listening')
    const timesMs = callers
      .flatMap((caller) => this.#lookupsOf(caller))
      .flatMap(([name, { lastMs }]) => (covers(name) ? lastMs : []))
    // Each hang gets a new address, because a client may have cached the address of an earlier one.
    this.#hangCount += 1
    const reply = {
      address: `${hangingPrefix}${1 + (this.#hangCount % 254)}`,
      port: (server.address() as AddressInfo).port,
      sinceLookupMs: timesMs.length === 0 ? null : performance.now() - Math.max(...timesMs),
    }
    this.heal(id)
    this.#hangs.set(id, { ...reply, callers, covers, server, sockets })
    return reply
  }

  /** Ends a hang, but leaves the open connections hanging. */
  heal(id: string): void {
    const hang = this.#hangs.get(id)
    if (hang === undefined) return
    this.#hangs.delete(id)
    hang.server.close()
    this.#healed.push(hang)
  }

  /** Resets the connections of all healed hangs. */
  closeConnections(): void {
    for (const { sockets } of this.#healed.splice(0)) for (const socket of sockets) socket.resetAndDestroy()
  }

  addRoutes(server: FastifyInstance): void {
    server.get('/third-parties', () => ({ lookups: this.list() }))
    server.delete('/third-parties', () => {
      this.#lookups.clear()
      return {}
    })
    server.put('/third-parties/online', ({ body }) => {
      this.online = expectShape(z.object({ addresses: z.array(z.ipv4()) }), body).addresses
      return {}
    })
    server.get('/third-parties/hangs', () => ({ ids: [...this.#hangs.keys()] }))
    server.put('/third-parties/hangs/:id', ({ params, body }) =>
      this.hang(expectShape(byId, params).id, expectShape(hangRequest, body)),
    )
    server.delete('/third-parties/hangs/:id', ({ params }) => {
      this.heal(expectShape(byId, params).id)
      return {}
    })
    server.delete('/third-parties/connections', () => {
      this.closeConnections()
      return {}
    })
  }
}
