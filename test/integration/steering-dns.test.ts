import assert from 'node:assert/strict'
import { createSocket } from 'node:dgram'
import { connect } from 'node:net'
import { after, before, describe, it } from 'node:test'
import * as dnsPacket from 'dns-packet'
import type { Packet, StringAnswer } from 'dns-packet'
import { request } from 'undici'
import { nearestRegion, siteIndex, standardLayout, valueForSite } from '#protocol/layout.ts'
import { lastOctet } from '#protocol/site-networks.ts'
import { type Area, type Region } from '#protocol/sites.ts'
import { regionHosts } from '#protocol/reference/hosts.ts'
import { a, b, c, eu, na, siteVariables } from '#test/fixtures/layouts.ts'
import { eventually, type StartedRigContainer } from '../rigs/rig.ts'
import { controlToken, type FakeApp, SteeringRig } from '../rigs/steering-rig.ts'

const { regions } = standardLayout
const ttlS = 2

function encodeQuestion(name: string, type: 'A' | 'SOA'): Buffer {
  return dnsPacket.encode({ type: 'query', id: 1, flags: 0x100, questions: [{ type, name }] })
}

/** Returns null if there is no response within a second. */
async function queryUdp(authority: string, name: string): Promise<Packet | null> {
  const [host, port] = authority.split(':')
  const socket = createSocket('udp4')
  const { promise, resolve } = Promise.withResolvers<Packet | null>()
  const timer = setTimeout(() => resolve(null), 1000)
  socket.on('message', (message) => resolve(dnsPacket.decode(message)))
  socket.on('error', () => resolve(null))
  socket.send(encodeQuestion(name, 'A'), Number(port), host)
  const reply = await promise
  clearTimeout(timer)
  socket.close()
  return reply
}

async function queryTcp(authority: string, name: string): Promise<Packet | null> {
  const [host, port] = authority.split(':')
  const socket = connect(Number(port), host)
  socket.setTimeout(2000, () => socket.destroy())
  const question = encodeQuestion(name, 'A')
  const length = Buffer.alloc(2)
  length.writeUInt16BE(question.length)
  // Split the message, because TCP does not preserve message boundaries.
  socket.write(length)
  socket.write(question.subarray(0, 5))
  socket.write(question.subarray(5))
  let received = Buffer.alloc(0)
  for await (const chunk of socket) {
    received = Buffer.concat([received, chunk as Buffer])
    if (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0))
      return dnsPacket.decode(received.subarray(2))
  }
  return null
}

function recordIn(reply: Packet | null): StringAnswer | null {
  return reply?.answers?.find((each): each is StringAnswer => each.type === 'A') ?? null
}
function addressIn(reply: Packet | null): string | null {
  return recordIn(reply)?.data ?? null
}
function ttlIn(reply: Packet | null): number {
  return recordIn(reply)?.ttl ?? -1
}

void describe('names through an area’s resolver', () => {
  let rig: SteeringRig
  /** All sites' containers share one network here, so each region sees the same octets; the areas' own prefixes differ. */
  const nets = ['', '', '', '198.19.35', '198.19.36', '198.19.37']
  const fakes: Record<Region, FakeApp> = {}
  const fake = (region: Region): FakeApp => valueForSite(fakes, region)
  const servers: Record<Region, StartedRigContainer> = {}
  const server = (region: Region): StartedRigContainer => valueForSite(servers, region)
  const resolvers: Record<Area, { readonly udp: string; readonly tcp: string }> = {}
  const resolver = (area: Area): { readonly udp: string; readonly tcp: string } => valueForSite(resolvers, area)
  const appOf = (region: Region, area: Area): string =>
    `${nets[siteIndex(standardLayout, area)]}.${lastOctet(standardLayout, region, regionHosts.gate)}`
  const orders = 'orders.firedrill.test'

  const statusOf = async (region: Region): Promise<{ writeRegion: Region }> => {
    const response = await request(`http://${await server(region).at(9000)}/status`, {
      headers: { authorization: `Bearer ${controlToken}` },
    })
    return (await response.body.json()) as { writeRegion: Region }
  }
  /** The write region as the DNS server of `region` sees it. */
  const writeRegionOf = async (region: Region): Promise<Region> => (await statusOf(region)).writeRegion

  /** Publishes a write region to the DNS server of c and returns the HTTP status. */
  const publish = async (epoch: number, region: Region): Promise<number> => {
    const response = await request(`http://${await server(c).at(9000)}/write-region`, {
      method: 'PUT',
      headers: { authorization: `Bearer ${controlToken}`, 'content-type': 'application/json' },
      body: JSON.stringify({ dataSet: 'orders', epoch, region }),
    })
    await response.body.dump()
    return response.statusCode
  }

  before(async () => {
    rig = await SteeringRig.open()
    nets.fill(rig.net, 0, regions.length)
    for (const region of regions) fakes[region] = await rig.startFake(region)
    await Promise.all(regions.map((region) => fake(region).set({ writes: region === a, reads: true })))
    for (const region of regions) {
      servers[region] = await rig.start({
        image: 'node',
        octet: lastOctet(standardLayout, region, regionHosts.dns),
        command: ['node', 'services/dns/main.ts'],
        environment: { ...siteVariables(region, { 'dns-ttl': `${ttlS}s` }), FIREDRILL_NETS: nets.join(',') },
        ports: ['53/udp', 9000],
      })
    }
    for (const area of [na, eu]) {
      const started = await rig.start({
        image: 'resolver',
        octet: lastOctet(standardLayout, area, 2),
        environment: siteVariables(area),
        ports: ['53/udp', 53],
      })
      resolvers[area] = { udp: await started.at('53/udp'), tcp: await started.at(53) }
    }
  })
  after(async () => rig?.[Symbol.asyncDispose]())

  void it('resolve to addresses in the subnet of the client, over UDP and TCP', async () => {
    for (const area of [na, eu]) {
      const { udp, tcp } = resolver(area)
      await eventually(`${area} resolves to a`, async () => addressIn(await queryUdp(udp, orders)) === appOf(a, area))
      assert.equal(addressIn(await queryTcp(tcp, orders)), appOf(a, area))
    }
    for (const area of [na, eu]) {
      await eventually(`${area} reads from ${nearestRegion(standardLayout, area)}`, async () => {
        const reply = await queryUdp(resolver(area).udp, 'reads.orders.firedrill.test')
        return addressIn(reply) === appOf(nearestRegion(standardLayout, area), area)
      })
    }
  })

  void it('follow the write region only after their TTL expires', async () => {
    let cachedAnswer: Packet | null = null
    await eventually('a fresh answer', async () => {
      cachedAnswer = await queryUdp(resolver(na).udp, orders)
      return ttlIn(cachedAnswer) === ttlS
    })
    const queriedMs = performance.now()
    await Promise.all([fake(a).set({ writes: false }), fake(b).set({ writes: true })])
    const movedMs = await eventually('na resolves to b', async () => {
      const reply = await queryUdp(resolver(na).udp, orders)
      if (addressIn(reply) === appOf(b, na)) return performance.now()
      assert.equal(addressIn(reply), appOf(a, na))
      return null
    })
    assert.ok(movedMs - queriedMs > (ttlS - 1) * 1000, `moved after ${movedMs - queriedMs} ms`)
  })

  void it('follow a published write region once it is ready, and ignore lower epochs', async () => {
    assert.equal(await publish(5, c), 200)
    assert.equal(await publish(4, a), 409)
    assert.equal(await publish(5, c), 200)
    const direct = (): Promise<unknown> => writeRegionOf(c)
    // c is published but not ready, so it gets no traffic.
    assert.equal(await direct(), 'b')
    await fake(c).set({ writes: true })
    await eventually('c is the write region', async () => (await direct()) === 'c')
    await fake(c).set({ writes: false })
  })

  void it('cause no polling, however often the write region is published', async () => {
    await publish(6, c)
    await publish(6, c)
    assert.equal((await fake(c).counts()).connections, 0)
  })

  void it('avoid an unresponsive region until it recovers', async () => {
    const reads = async (): Promise<string | undefined> => lastHealth(await server(c).log(), a)?.reads
    await fake(a).pause()
    await eventually('a is down', async () => (await reads()) === 'none')
    await fake(a).unpause()
    await eventually('a is ready', async () => (await reads()) === 'fresh')
  })

  void it('keep the last known address when no region is ready', async () => {
    for (const region of regions) {
      await eventually(`${region} knows b as last`, async () => (await writeRegionOf(region)) === b)
    }
    await eventually(
      'na resolves to b',
      async () => addressIn(await queryUdp(resolver(na).udp, orders)) === appOf(b, na),
    )
    await Promise.all(regions.map((region) => fake(region).set({ writes: false, reads: false })))
    await eventually('every server has seen it', async () => {
      const logs = await Promise.all(regions.map((region) => server(region).log()))
      return logs.every((log) => regions.every((region) => lastHealth(log, region)?.reads === 'none'))
    })
    const began = performance.now()
    await eventually('the TTL has ended', async () => performance.now() - began > (ttlS + 1) * 1000)
    const cachedAnswer = await eventually('an answer', () => queryUdp(resolver(na).udp, orders))
    assert.equal(addressIn(cachedAnswer), appOf(b, na))
    const reads = await eventually('an answer', () => queryUdp(resolver(eu).udp, 'reads.orders.firedrill.test'))
    assert.notEqual(addressIn(reads), null)
    await Promise.all(regions.map((region) => fake(region).set({ writes: region === b, reads: true })))
  })

  void it('still resolve while some authoritative servers are unresponsive', async () => {
    for (const silent of [a, b]) await server(silent).pause()
    const began = performance.now()
    while (performance.now() - began < 3 * ttlS * 1000) {
      const reply = await eventually('an answer', () => queryUdp(resolver(na).udp, orders), 5000)
      assert.equal((reply as unknown as { rcode: string }).rcode, 'NOERROR')
    }
    for (const silent of [a, b]) await server(silent).unpause()
  })

  void it('outside the zone are refused', async () => {
    const reply = await queryUdp(resolver(na).udp, 'example.org')
    assert.equal((reply as unknown as { rcode: string }).rcode, 'REFUSED')
  })
})

/** The health of `region` that a DNS server logged last. */
function lastHealth(log: string, region: Region): { reads: string } | null {
  const lines = log
    .split('\n')
    .filter((line) => line.includes('health changed') && line.includes(`"region":"${region}"`))
  const match = /"reads":"(\w+)"/.exec(lines.at(-1) ?? '')
  return match?.[1] === undefined ? null : { reads: match[1] }
}
