import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import * as dnsPacket from 'dns-packet'
import type { OptAnswer, Packet } from 'dns-packet'
import * as fc from 'fast-check'
import { a, ap, b, na, standardPlan } from '#test/fixtures/layouts.ts'
import { answerMessage, encodeWithin, siteOfAddress, type ZoneView } from './answer.ts'

const dataSets = [
  { name: 'orders', writes: b, reads: a },
  { name: 'stock', writes: a, reads: b },
]
const view: ZoneView = { clientSite: na, plan: standardPlan, ttlS: 30, dataSets, fails: false }

function sendQuery(name: string, type: string, more: Partial<Packet> = {}, dnsView = view): Packet & { rcode: string } {
  const query = { type: 'query', id: 7, flags: 0x100, questions: [{ type, name, class: 'IN' }], ...more } as Packet
  const reply = answerMessage(dnsPacket.encode(query), 'udp', dnsView)
  assert.ok(reply !== null)
  return dnsPacket.decode(reply) as unknown as Packet & { rcode: string }
}
const dataOf = (reply: Packet): unknown[] => (reply.answers ?? []).map((answer) => (answer as { data: unknown }).data)

void describe('addresses', () => {
  void it("are in the client's /24", () => {
    assert.deepEqual(dataOf(sendQuery('orders.firedrill.test', 'A')), ['198.19.3.25'])
    assert.deepEqual(dataOf(sendQuery('reads.orders.firedrill.test', 'A')), ['198.19.3.9'])
    assert.deepEqual(dataOf(sendQuery('orders.firedrill.test', 'A', {}, { ...view, clientSite: ap })), ['198.19.5.25'])
    assert.deepEqual(dataOf(sendQuery('stock.firedrill.test', 'A')), ['198.19.3.9'])
    assert.deepEqual(dataOf(sendQuery('reads.stock.firedrill.test', 'A')), ['198.19.3.25'])
    assert.deepEqual(dataOf(sendQuery('dns.c.firedrill.test', 'A')), ['198.19.3.40'])
  })
  void it('carry the TTL, the authoritative flag and the spelling of the question', () => {
    const reply = sendQuery('OrDeRs.FireDrill.TEST', 'A')
    assert.deepEqual(reply.answers?.[0], {
      name: 'OrDeRs.FireDrill.TEST',
      type: 'A',
      class: 'IN',
      ttl: 30,
      flush: false,
      data: '198.19.3.25',
    })
    assert.equal((reply as { flag_aa?: boolean }).flag_aa, true)
    assert.equal((reply as { flag_rd?: boolean }).flag_rd, true)
    assert.equal(reply.id, 7)
  })
  void it("identify the client's site by the last octet", () => {
    assert.equal(siteOfAddress('198.19.1.50', b, standardPlan), 'na')
    assert.equal(siteOfAddress('198.19.1.82', b, standardPlan), 'ap')
    assert.equal(siteOfAddress('198.19.1.30', b, standardPlan), 'b')
    assert.equal(siteOfAddress('10.0.0.50', b, standardPlan), 'b')
    assert.equal(siteOfAddress('198.19.1.138', b, standardPlan), 'b')
  })
})

void describe('other questions', () => {
  void it('all get SERVFAIL without records while the server is failing', () => {
    for (const name of ['orders.firedrill.test', 'firedrill.test', 'nobody.firedrill.test']) {
      const reply = sendQuery(name, 'A', {}, { ...view, fails: true })
      assert.deepEqual([reply.rcode, reply.answers, reply.authorities], ['SERVFAIL', [], []])
      assert.equal(reply.questions?.[0]?.name, name)
    }
  })
  void it('about the zone itself', () => {
    assert.equal(sendQuery('firedrill.test', 'SOA').answers?.[0]?.type, 'SOA')
    assert.deepEqual(dataOf(sendQuery('firedrill.test', 'NS')), [
      'dns.a.firedrill.test',
      'dns.b.firedrill.test',
      'dns.c.firedrill.test',
    ])
  })
  void it('of a type that the name lacks get no data and the SOA', () => {
    for (const [name, type] of [
      ['orders.firedrill.test', 'AAAA'],
      ['a.firedrill.test', 'A'],
      ['firedrill.test', 'A'],
    ] as const) {
      const reply = sendQuery(name, type)
      assert.equal(reply.rcode, 'NOERROR')
      assert.deepEqual(reply.answers, [])
      assert.equal(reply.authorities?.[0]?.type, 'SOA')
    }
  })
  void it('about unknown names get NXDOMAIN and the SOA', () => {
    const reply = sendQuery('nothing.firedrill.test', 'A')
    assert.equal(reply.rcode, 'NXDOMAIN')
    assert.equal(reply.authorities?.[0]?.type, 'SOA')
  })
  void it('about other zones, and transfers, are refused', () => {
    assert.equal(sendQuery('example.org', 'A').rcode, 'REFUSED')
    assert.equal(sendQuery('xfiredrill.test', 'A').rcode, 'REFUSED')
    assert.equal(sendQuery('firedrill.test', 'AXFR').rcode, 'REFUSED')
  })
  void it('get FORMERR unless there is exactly one', () => {
    assert.equal(sendQuery('x', 'A', { questions: [] }).rcode, 'FORMERR')
    const question = { type: 'A', name: 'orders.firedrill.test', class: 'IN' } as const
    assert.equal(sendQuery('x', 'A', { questions: [question, question] }).rcode, 'FORMERR')
  })
  void it('with another opcode get NOTIMP', () => {
    assert.equal(sendQuery('orders.firedrill.test', 'A', { flags: 5 << 11 }).rcode, 'NOTIMP')
  })
})

void describe('EDNS', () => {
  const opt = (fields: object): Partial<Packet> => ({
    additionals: [
      { type: 'OPT', name: '.', udpPayloadSize: 4096, flags: 0, options: [], ...fields } as unknown as OptAnswer,
    ],
  })
  const optOf = (reply: Packet): OptAnswer | undefined =>
    reply.additionals?.find((record): record is OptAnswer => record.type === 'OPT')

  void it('appears in the response only if the query used it', () => {
    assert.equal(optOf(sendQuery('orders.firedrill.test', 'A')), undefined)
    const answered = optOf(sendQuery('orders.firedrill.test', 'A', opt({})))
    assert.equal(answered?.udpPayloadSize, 1232)
    assert.deepEqual(answered.options, [])
  })
  void it('echoes a client subnet with scope 0', () => {
    const subnet = { code: 8, family: 1, sourcePrefixLength: 24, scopePrefixLength: 0, ip: '198.19.3.0' }
    const answered = optOf(sendQuery('orders.firedrill.test', 'A', opt({ options: [subnet] })))
    const [echoed] = (answered?.options ?? []) as unknown as {
      code: number
      sourcePrefixLength: number
      scopePrefixLength: number
      ip: string
    }[]
    assert.deepEqual(
      [echoed?.code, echoed?.sourcePrefixLength, echoed?.scopePrefixLength, echoed?.ip],
      [8, 24, 0, '198.19.3.0'],
    )
  })
  void it('of another version gets BADVERS', () => {
    const reply = sendQuery('orders.firedrill.test', 'A', opt({ ednsVersion: 1 }))
    assert.equal(optOf(reply)?.extendedRcode, 1)
    assert.deepEqual(reply.answers, [])
  })
})

void describe('messages on the wire', () => {
  void it('are truncated and flagged if they exceed the size limit of the client', () => {
    const answers = Array.from(
      { length: 60 },
      () => ({ type: 'A', name: 'orders.firedrill.test', data: '198.19.3.9' }) as const,
    )
    const reply: Packet = { type: 'response', id: 1, questions: [], answers }
    const cut = dnsPacket.decode(encodeWithin(reply, 512))
    assert.equal((cut as { flag_tc?: boolean }).flag_tc, true)
    assert.deepEqual(cut.answers, [])
    const fullReply = dnsPacket.decode(encodeWithin(reply, 65_535))
    assert.equal((fullReply as { flag_tc?: boolean }).flag_tc, false)
    assert.equal(fullReply.answers?.length, 60)
  })
  void it('are ignored unless they are queries, and random bytes cause no crash', () => {
    const response = dnsPacket.encode({ type: 'response', id: 1, questions: [] })
    assert.equal(answerMessage(response, 'udp', view), null)
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        const reply = answerMessage(Buffer.from(bytes), 'udp', view)
        assert.ok(reply === null || reply.length <= 1232)
      }),
      { numRuns: 2000 },
    )
  })
  void it('with a dot inside a label are malformed', () => {
    const query = dnsPacket.encode({ type: 'query', id: 1, questions: [{ type: 'A', name: 'orders.firedrill.test' }] })
    query[18] = '.'.charCodeAt(0)
    const reply = answerMessage(query, 'udp', view)
    assert.ok(reply)
    const decoded = dnsPacket.decode(reply)
    assert.equal((decoded as unknown as { rcode: string }).rcode, 'FORMERR')
    assert.deepEqual(decoded.questions, [])
  })
  void it('cause no crash if they are corrupted queries', () => {
    const query = dnsPacket.encode({
      type: 'query',
      id: 1,
      questions: [{ type: 'A', name: 'orders.firedrill.test' }],
      additionals: [
        {
          type: 'OPT',
          name: '.',
          udpPayloadSize: 4096,
          flags: 0,
          options: [{ code: 8, ip: '10.0.0.0', sourcePrefixLength: 24 }],
        } as unknown as OptAnswer,
      ],
    })
    const change = fc.tuple(fc.nat(query.length - 1), fc.nat(255))
    fc.assert(
      fc.property(fc.array(change, { maxLength: 6 }), fc.nat(query.length), (changes, length) => {
        const broken = Buffer.from(query)
        for (const [at, value] of changes) broken[at] = value
        const reply = answerMessage(broken.subarray(0, length), 'udp', view)
        if (reply !== null) dnsPacket.decode(reply)
      }),
      { numRuns: 5000 },
    )
  })
})
