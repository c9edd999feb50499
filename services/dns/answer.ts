// Builds the authoritative response to a DNS query. Pure: the routing state is passed in.
import * as dnsPacket from 'dns-packet'
import type { Answer, OptAnswer, Packet, PacketOpt, Question, SoaAnswer, StringAnswer } from 'dns-packet'
import { dnsNamesOf, dnsZone as zone } from '#protocol/dns.ts'
import { siteIndex } from '#protocol/layout.ts'
import { regionHosts } from '#protocol/reference/hosts.ts'
import { type AddressPlan, addressOf, siteOfOctet } from '#protocol/site-networks.ts'
import { type Region, type Site } from '#protocol/sites.ts'

/** UDP payload that we offer and never exceed (DNS flag day 2020: no fragments). */
const maxPayloadBytes = 1232
/** RFC 1035 4.2.1: the limit for a query without EDNS. */
const plainPayloadBytes = 512

const flagAuthoritative = 1 << 10
const flagTruncated = 1 << 9
const flagRecursionDesired = 1 << 8
const rcode = { noError: 0, formatError: 1, serverFailure: 2, nameError: 3, notImplemented: 4, refused: 5 } as const
/** Extended RCODE 16 (RFC 6891 9): upper eight bits 1, lower four 0. */
const badVersionExtended = 1
const optionClientSubnet = 8

/** The state needed to answer one query. */
export interface ZoneView {
  readonly clientSite: Site
  readonly plan: AddressPlan
  readonly ttlS: number
  /** The regions to which each data set's write and read names resolve. */
  readonly dataSets: readonly { readonly name: string; readonly writes: Region; readonly reads: Region }[]
  /** If true, every well-formed query gets SERVFAIL. */
  readonly fails: boolean
}

/** Returns the site of a source address. In the server's /24 the last octet identifies it; otherwise it is `home`. */
export function siteOfAddress(address: string, home: Site, plan: AddressPlan): Site {
  const prefix = `${plan.nets[siteIndex(plan, home)]}.`
  if (!address.startsWith(prefix)) return home
  return siteOfOctet(plan, Number(address.slice(prefix.length))) ?? home
}

/** A records by lower-case name. Each site reaches all hosts through its own subnet, so addresses depend on the client. */
function addresses({ plan, clientSite, dataSets }: ZoneView): ReadonlyMap<string, string> {
  const address = (region: Region, host: number): string => addressOf(plan, clientSite, region, host)
  return new Map([
    ...dataSets.flatMap(({ name, writes, reads }) => {
      const names = dnsNamesOf(name)
      return [
        [names.writes, address(writes, regionHosts.gate)],
        [names.reads, address(reads, regionHosts.gate)],
      ] as const
    }),
    ...plan.regions.map((each) => [`dns.${each}.${zone}`, address(each, regionHosts.dns)] as const),
  ])
}

function startOfAuthority(view: ZoneView): SoaAnswer {
  return {
    type: 'SOA',
    name: zone,
    ttl: view.ttlS,
    data: {
      mname: `dns.${view.plan.regions[0]}.${zone}`,
      rname: `hostmaster.${zone}`,
      serial: 1,
      refresh: 3600,
      retry: 600,
      expire: 86_400,
      // Negative caching TTL (RFC 2308), never longer than the TTL of an answer.
      minimum: Math.min(view.ttlS, 5),
    },
  }
}

interface Decision {
  readonly code: number
  readonly answers: readonly Answer[]
  readonly authorities: readonly Answer[]
}

const refused: Decision = { code: rcode.refused, answers: [], authorities: [] }

function decide(question: Question, view: ZoneView): Decision {
  if (view.fails) return { ...refused, code: rcode.serverFailure }
  const name = question.name.toLowerCase()
  const type = question.type as string
  const inZone = name === zone || name.endsWith(`.${zone}`)
  if (!inZone || (question.class ?? 'IN') !== 'IN' || type === 'AXFR' || type === 'IXFR') return refused
  const noData: Decision = { code: rcode.noError, answers: [], authorities: [startOfAuthority(view)] }
  if (name === zone) {
    if (type === 'SOA' || type === 'ANY') return { ...noData, answers: [startOfAuthority(view)], authorities: [] }
    if (type !== 'NS') return noData
    const servers = view.plan.regions.map((region): StringAnswer => ({
      type: 'NS',
      name: question.name,
      ttl: view.ttlS,
      data: `dns.${region}.${zone}`,
    }))
    return { ...noData, answers: servers, authorities: [] }
  }
  const known = addresses(view)
  const address = known.get(name)
  if (address === undefined) {
    // A name with names below it exists, though it has no records (RFC 8020).
    const exists = [...known.keys()].some((each) => each.endsWith(`.${name}`))
    return exists ? noData : { ...noData, code: rcode.nameError }
  }
  if (type !== 'A' && type !== 'ANY') return noData
  // Preserve the case of the queried name, because resolvers may check it (0x20 encoding).
  return {
    ...noData,
    answers: [{ type: 'A', name: question.name, ttl: view.ttlS, data: address }],
    authorities: [],
  }
}

/** Our OPT record: the client subnet is echoed with scope 0, since the answer depends on the sender's site only (RFC 7871 7.2.1). */
function replyOption(queryOpt: OptAnswer, extendedRcode: number): OptAnswer {
  const options: PacketOpt[] = []
  for (const option of queryOpt.options) {
    const { code, data } = option as unknown as { code: number; data: Buffer }
    if (code !== optionClientSubnet || data.length < 4) continue
    const echoed = Buffer.from(data)
    echoed[3] = 0
    options.push({ code: optionClientSubnet, data: echoed } as unknown as PacketOpt)
  }
  return {
    type: 'OPT',
    name: '.',
    udpPayloadSize: maxPayloadBytes,
    extendedRcode,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options,
  }
}

/** Encodes `reply`. Above `limitBytes`, drops the records and sets the TC flag so that the client retries over TCP. */
export function encodeWithin(reply: Packet, limitBytes: number): Buffer {
  const encoded = dnsPacket.encode(reply)
  if (encoded.length <= limitBytes) return encoded
  return dnsPacket.encode({
    ...reply,
    flags: (reply.flags ?? 0) | flagTruncated,
    answers: [],
    authorities: [],
    additionals: (reply.additionals ?? []).filter((record) => record.type === 'OPT'),
  })
}

/** Whether a label of the first question contains a dot. After decoding, it would look like a label separator. */
function hasDotInLabel(message: Buffer): boolean {
  let at = 12
  for (let length = message[at] ?? 0; length > 0 && length < 64; length = message[at] ?? 0) {
    if (message.subarray(at + 1, at + 1 + length).includes(0x2e)) return true
    at += 1 + length
  }
  return false
}

/** Returns the encoded response, or null if `message` is malformed or is not a query. */
export function answerMessage(message: Buffer, transport: 'udp' | 'tcp', view: ZoneView): Buffer | null {
  try {
    const query = dnsPacket.decode(message)
    if (query.type !== 'query') return null
    return answerQuery(hasDotInLabel(message) ? { ...query, questions: [] } : query, transport, view)
  } catch {
    // dns-packet throws on malformed input, and also when re-encoding a malformed name.
    return null
  }
}

function answerQuery(query: dnsPacket.DecodedPacket, transport: 'udp' | 'tcp', view: ZoneView): Buffer {
  const queryOpt = query.additionals?.find((record): record is OptAnswer => record.type === 'OPT')
  const question = query.questions?.[0]
  let decision: Decision = { code: rcode.formatError, answers: [], authorities: [] }
  let extendedRcode = 0
  if ((query as unknown as { opcode: string }).opcode !== 'QUERY')
    decision = { ...decision, code: rcode.notImplemented }
  else if (queryOpt !== undefined && queryOpt.ednsVersion !== 0) {
    decision = { ...decision, code: rcode.noError }
    extendedRcode = badVersionExtended
  } else if (question !== undefined && query.questions?.length === 1) decision = decide(question, view)
  const authoritative = decision.answers.length + decision.authorities.length > 0 ? flagAuthoritative : 0
  const reply: Packet = {
    type: 'response',
    id: query.id ?? 0,
    flags: authoritative | ((query.flags ?? 0) & flagRecursionDesired) | decision.code,
    questions: query.questions ?? [],
    answers: [...decision.answers],
    authorities: [...decision.authorities],
    additionals: queryOpt === undefined ? [] : [replyOption(queryOpt, extendedRcode)],
  }
  const offered = queryOpt === undefined ? plainPayloadBytes : queryOpt.udpPayloadSize
  const limit = transport === 'tcp' ? 65_535 : Math.max(plainPayloadBytes, Math.min(offered, maxPayloadBytes))
  return encodeWithin(reply, limit)
}
