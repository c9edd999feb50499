// Builds the authoritative response to a DNS query. Pure: the routing state is passed in.
import { isDeepStrictEqual } from 'node:util'
import * as dnsPacket from 'dns-packet'
import type { Answer, OptAnswer, Packet, Question } from 'dns-packet'
import { sitesOf } from '#schema/topology/layout.ts'
import type { Site } from '#schema/topology/sites.ts'
import { dnsZone } from '#schema/steering/dns.ts'
import { recordsOf, startOfAuthority, type ZoneView } from './zone.ts'

/** UDP payload that we offer and never exceed (DNS flag day 2020: no fragments). */
const maxPayloadBytes = 1232
/** RFC 1035 4.2.1: the limit for a query without EDNS. */
const plainPayloadBytes = 512

const flagAuthoritative = 1 << 10
const flagTruncated = 1 << 9
/** The opcode and RD (RFC 1035 4.1.1). */
const echoedFlags = 0x7900
const rcode = { noError: 0, formatError: 1, serverFailure: 2, nameError: 3, notImplemented: 4, refused: 5 } as const
/** Extended RCODE 16 (RFC 6891 9): upper eight bits 1, lower four 0. */
const badVersionExtended = 1
const optionClientSubnet = 8

/** An EDNS Client Subnet option as dns-packet decodes it. Family 1 is IPv4, and 2 is IPv6. */
interface ClientSubnet {
  readonly code: number
  readonly family: number
  readonly sourcePrefixLength: number
  readonly scopePrefixLength: number
  readonly ip: string
  readonly data: Buffer
}

interface Decision {
  readonly code: number
  readonly answers?: Answer[]
  readonly authorities?: Answer[]
  /** The length of the client prefix for which the answer is valid. The default, 0, means every client. */
  readonly scope?: number
}

/** RFC 7871 6: a known family, scope 0, and no address bytes or bits beyond the prefix. */
function isWellFormed({ family, sourcePrefixLength: bits, scopePrefixLength: scope, data }: ClientSubnet): boolean {
  const fitsFamily = (family === 1 && bits <= 32) || (family === 2 && bits <= 128)
  const spareBits = (data[4 + Math.floor(bits / 8)] ?? 0) & (0xff >> (bits % 8))
  return fitsFamily && scope === 0 && data.length === 4 + Math.ceil(bits / 8) && spareBits === 0
}

function decide(question: Question, subnet: ClientSubnet | undefined, view: ZoneView): Decision {
  if (view.isFailing('servfail')) return { code: rcode.serverFailure }
  const name = question.name.toLowerCase()
  const type = question.type as string
  const inZone = name === dnsZone || name.endsWith(`.${dnsZone}`)
  if (!inZone || question.class !== 'IN' || type === 'AXFR' || type === 'IXFR') return { code: rcode.refused }
  // With a prefix length of 0, the client asks not to be located (RFC 7871 7.1.2).
  const bits = subnet?.sourcePrefixLength ?? 0
  const { site, scope } = subnet?.family === 1 && bits > 0 ? view.book.locate(subnet.ip, bits) : { scope: bits }
  const records = recordsOf(name, site ?? view.resolverSite, view)
  if (records === 'serverFailure') return { code: rcode.serverFailure }
  const authorities = [startOfAuthority(view.config)]
  if (records === 'nameError') return { code: rcode.nameError, authorities }
  const matching = records.filter((record) => type === 'ANY' || record.type === type)
  if (matching.length === 0) return { code: rcode.noError, authorities }
  // Preserve the case of the queried name, because resolvers may check it (0x20 encoding).
  const answers = matching.map((record) => ({ ...record, name: question.name }))
  // Detect whether the answer depends on the client's site. The extreme points 0 and 1 are compared too, because two
  // different splits can give the same answer at this query's random point.
  const samples = (from: Site) => [0, view.point, 1].map((point) => recordsOf(name, from, { ...view, point }))
  const differs = (other: Site): boolean => !isDeepStrictEqual(samples(other), samples(view.resolverSite))
  return { code: rcode.noError, answers, scope: scope > 0 && sitesOf(view.config.topology).some(differs) ? scope : 0 }
}

/** Our OPT record, which echoes the client subnet with the answer's scope (RFC 7871 7.2.1). */
function replyOption(subnet: ClientSubnet | undefined, scope: number, extendedRcode: number): OptAnswer {
  const options = subnet ? [{ code: optionClientSubnet, data: Buffer.from(subnet.data).fill(scope, 3, 4) }] : []
  return { type: 'OPT', name: '.', udpPayloadSize: maxPayloadBytes, extendedRcode, options } as unknown as OptAnswer
}

/** Encodes `reply`. Above `limitBytes`, drops the records and sets the TC flag so that the client retries over TCP. */
function encodeWithin(reply: Packet, limitBytes: number): Buffer {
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

/** Returns the encoded response, or null if `message` does not start with the header of a query. */
export function answerMessage(message: Buffer, transport: 'udp' | 'tcp', view: ZoneView): Buffer | null {
  if (message.length < 12 || message.readUInt8(2) >= 0x80) return null
  const header = { id: message.readUInt16BE(0), flags: message.readUInt16BE(2) }
  try {
    return answerQuery(hasDotInLabel(message) ? header : dnsPacket.decode(message), transport, view)
  } catch {
    // dns-packet throws on malformed input, and also when re-encoding a malformed name. A bare header gets FORMERR.
    return answerQuery(header, transport, view)
  }
}

function answerQuery(query: Packet, transport: 'udp' | 'tcp', view: ZoneView): Buffer {
  const { id, flags = 0, questions = [], additionals = [] } = query
  const opts = additionals.filter((record) => record.type === 'OPT')
  const [[opt], [question]] = [opts, questions]
  const subnets = ((opt?.options ?? []) as unknown as ClientSubnet[]).filter(({ code }) => code === optionClientSubnet)
  const isValid = [questions, opts, subnets].every(({ length }) => length <= 1) && subnets.every(isWellFormed)
  const extendedRcode = opt?.ednsVersion ? badVersionExtended : 0
  const subnet = isValid && extendedRcode === 0 ? subnets[0] : undefined
  const opcode = flags >> 11
  let decision: Decision = { code: rcode.formatError }
  if (extendedRcode !== 0) decision = { code: rcode.noError }
  else if (opcode !== 0) decision = { code: rcode.notImplemented }
  else if (question !== undefined && isValid) decision = decide(question, subnet, view)
  const { code, answers, authorities, scope = 0 } = decision
  const reply: Packet = {
    type: 'response',
    id,
    flags: (answers || authorities ? flagAuthoritative : 0) | (flags & echoedFlags) | code,
    questions: questions.slice(0, 1),
    answers,
    authorities,
    additionals: opt ? [replyOption(subnet, scope, extendedRcode)] : [],
  }
  const udpLimit = Math.max(plainPayloadBytes, Math.min(opt?.udpPayloadSize ?? 0, maxPayloadBytes))
  return encodeWithin(reply, transport === 'tcp' ? 65_535 : udpLimit)
}
