import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import * as dnsPacket from 'dns-packet'
import type { OptAnswer, Packet } from 'dns-packet'
import * as fc from 'fast-check'
import { dnsNamesOf } from '#schema/steering/dns.ts'
import {
  dataOf,
  dnsConfig,
  encodeQuery,
  optOf,
  type Reply,
  replyTo,
  sharedBook,
  stateOf,
  subnetOf,
  voteOf,
  withEdns,
  withSubnet,
  zoneView,
} from '#test/fixtures/dns-zone.ts'
import { a, ap, b, c } from '#test/fixtures/layouts.ts'
import { answerMessage } from './answer.ts'

const view = zoneView({
  config: dnsConfig({}, ['orders', 'stock']),
  state: stateOf({ ...voteOf([], b), ...voteOf([a], a, 'stock') }),
})
const { writes, reads } = dnsNamesOf('orders')

const sendQuery = (name: string, type: string, more: Packet = {}, dnsView = view): Reply =>
  replyTo(encodeQuery(name, type, more), dnsView)

void describe('addresses', () => {
  void it("are in the client's /24", () => {
    assert.deepEqual(dataOf(sendQuery('orders.firedrill.test', 'A')), ['198.19.3.25'])
    assert.deepEqual(dataOf(sendQuery('reads.orders.firedrill.test', 'A')), ['198.19.3.9'])
    assert.deepEqual(dataOf(sendQuery('orders.firedrill.test', 'A', {}, { ...view, resolverSite: ap })), [
      '198.19.5.25',
    ])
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
  void it('exist for client groups, but not for other labels', () => {
    assert.deepEqual(dataOf(sendQuery(dnsNamesOf('orders', 3).writes, 'A')), ['198.19.3.25'])
    assert.deepEqual(dataOf(sendQuery(dnsNamesOf('orders', 99, 'min-ttl').reads, 'A')), ['198.19.3.9'])
    for (const name of [`www.${writes}`, `g1.g2.${writes}`, 'g1.firedrill.test', 'g1.dns.a.firedrill.test'])
      assert.equal(sendQuery(name, 'A').rcode, 'NXDOMAIN', name)
  })
  void it('include every region, nearest first, if all are down', () => {
    const allDown = zoneView({ state: stateOf(voteOf([a, b, c])), resolverSite: ap })
    assert.deepEqual(dataOf(sendQuery(writes, 'A', {}, allDown)), ['198.19.5.41', '198.19.5.9', '198.19.5.25'])
  })
  void it('are withheld until the server has checked the regions', () => {
    assert.equal(sendQuery(writes, 'A', {}, zoneView({ state: null })).rcode, 'SERVFAIL')
  })
  void it('become NODATA with the negative TTL while the record is empty', () => {
    const config = dnsConfig({ ttl: '5s', 'negative-ttl': '60s' })
    const reply = sendQuery(writes, 'A', {}, zoneView({ config, isFailing: (mode) => mode === 'empty' }))
    const [soa] = reply.authorities ?? []
    assert.ok(soa?.type === 'SOA')
    assert.deepEqual([reply.rcode, reply.answers, soa.ttl, soa.data.minimum], ['NOERROR', [], 60, 60])
  })
})

void describe('a client subnet', () => {
  for (const [title, prefix, address, scope] of [
    ["locates the client by its area's network", '198.19.4.0/24', '198.19.4.25', 24],
    ['gets a scope that is shorter than the source if possible', '198.19.5.81/32', '198.19.5.41', 24],
    ['locates the client by its rewritten address', '198.19.1.65/32', '198.19.4.25', 28],
    ["that is unknown gets the resolver's answer, but not for everyone", '10.1.2.0/24', '198.19.3.9', 24],
    ["in IPv6 gets the resolver's answer", '2001:db8::/56', '198.19.3.9', 56],
    ['of length 0 is not used', '0.0.0.0/0', '198.19.3.9', 0],
  ] as const)
    void it(title, () => {
      const reply = sendQuery(reads, 'A', withSubnet(prefix))
      assert.deepEqual([dataOf(reply), subnetOf(reply)], [[address], `${prefix}/${scope}`])
    })
  void it('gets scope 0 if the answer does not depend on the location', () => {
    const scopeOf = (name: string, type: string, state = stateOf(voteOf([], b))) => {
      const shared = zoneView({ book: sharedBook, state })
      return Number(subnetOf(sendQuery(name, type, withSubnet('198.19.1.200/32'), shared))?.split('/')[2])
    }
    assert.equal(scopeOf(reads, 'A'), 32)
    assert.equal(scopeOf(writes, 'A'), 0)
    assert.equal(scopeOf(reads, 'AAAA'), 0)
    assert.equal(scopeOf('firedrill.test', 'NS'), 0)
    assert.equal(scopeOf('nothing.firedrill.test', 'A'), 0)
    assert.equal(scopeOf(reads, 'A', stateOf(voteOf([c]), { shifts: { [a]: { percent: 90 } } })), 32)
  })
  for (const [defect, ...options] of [
    ['a truncated header', '0001'],
    ['an unknown family', '00031800c61303'],
    ['a prefix above 32 bits', '00012100c613030000'],
    ['too few address bytes', '00011800c613'],
    ['too many address bytes', '00011800c6130300'],
    ['bits beyond the prefix', '00011700c61303'],
    ['a scope', '00011818c61303'],
    ['a duplicate', '00011800c61303', '00011800c61304'],
  ])
    void it(`with ${defect} gets FORMERR`, () => {
      const edns = withEdns({ options: options.map((hex) => ({ code: 8, data: Buffer.from(hex, 'hex') })) })
      const reply = sendQuery(reads, 'A', edns)
      assert.deepEqual([reply.rcode, reply.id, reply.answers, subnetOf(reply)], ['FORMERR', 7, [], undefined])
    })
})

void describe('other questions', () => {
  void it('all get SERVFAIL without records while the server is failing', () => {
    for (const name of ['orders.firedrill.test', 'firedrill.test', 'nobody.firedrill.test']) {
      const reply = sendQuery(name, 'A', {}, { ...view, isFailing: (mode) => mode === 'servfail' })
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
  void it('appears in the response only if the query used it', () => {
    assert.equal(optOf(sendQuery('orders.firedrill.test', 'A')), undefined)
    const answered = optOf(sendQuery('orders.firedrill.test', 'A', withEdns({})))
    assert.equal(answered?.udpPayloadSize, 1232)
    assert.deepEqual(answered.options, [])
  })
  void it('of another version gets BADVERS', () => {
    const reply = sendQuery('orders.firedrill.test', 'A', withEdns({ ednsVersion: 1 }))
    assert.equal(optOf(reply)?.extendedRcode, 1)
    assert.deepEqual(reply.answers, [])
  })
})

void describe('messages on the wire', () => {
  void it('are truncated and flagged if they exceed the size limit of the client', () => {
    const status = (more: Packet, transport?: 'tcp') =>
      replyTo(encodeQuery('_status.firedrill.test', 'TXT', more), zoneView(), transport)
    for (const cut of [status({}), status(withEdns({ udpPayloadSize: 512 }))])
      assert.deepEqual([cut.flag_tc, cut.answers], [true, []])
    for (const whole of [status({}, 'tcp'), status(withEdns({}))]) {
      assert.deepEqual([whole.flag_tc, whole.answers?.length], [false, 9])
      assert.equal(String(dataOf(whole).at(-1)), 'reads.orders.firedrill.test from ap,c=100%')
    }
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
