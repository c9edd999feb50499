// Sends the same queries to our server and to gdnsd, the GeoDNS server, which is configured with an equivalent zone.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, it } from 'node:test'
import type { Packet } from 'dns-packet'
import { loadHostConfig } from '#util/config.ts'
import {
  dataOf,
  dnsConfig,
  encodeQuery,
  optOf,
  type Reply,
  replyTo,
  sendUdp,
  sharedBook,
  stateOf,
  subnetOf,
  voteOf,
  withEdns,
  withSubnet,
  zoneView,
} from '#test/fixtures/dns-zone.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { eventually, Rig } from '#test/rigs/rig.ts'
import { dockerFolder } from '#world/docker/docker-endpoint.ts'
import { findBuildProxies } from '#world/images/build-proxies.ts'

const addresses = { [a]: '198.19.1.9', [b]: '198.19.1.25', [c]: '198.19.1.41' }
const [euClient, apClient] = ['198.19.1.200/32', '198.19.1.201/32']

/** One name for each set of failed regions, such as `geo-ab`. */
const cases = [[], [a], [b], [c], [a, b], [a, c], [b, c], [a, b, c]].map((down) => {
  const label = `geo-${down.join('') || 'none'}`
  const view = zoneView({ config: dnsConfig({}, [label]), book: sharedBook, state: stateOf(voteOf(down, null, label)) })
  return { down, label, name: `${label}.firedrill.test`, view }
})
const dcmap = `dcmap => { a => ${addresses[a]}, b => ${addresses[b]}, c => ${addresses[c]} }`
const resources = cases.map(({ label }) => `${label} => { service_types => ${label}, map => areas, ${dcmap} }`)

const files = {
  config: `
    options => { listen => 0.0.0.0, run_dir => /tmp/run, state_dir => /etc/gdnsd, disable_cookies => true }
    service_types => { ${cases.map(({ label }) => `${label} => { plugin => static, state => up }`).join('\n')} }
    plugins => {
      static => {}
      geoip => {
        maps => { areas => { datacenters => [a, b, c], nets => { ${euClient} => [b, a, c], ${apClient} => [c, a, b] } } }
        resources => { ${resources.join('\n')} }
      }
    }`,
  admin_state: cases
    .flatMap(({ label, down }) => down.map((region) => `${addresses[region]}/${label} => DOWN`))
    .join('\n'),
  'zones/firedrill.test': [
    '$TTL 30',
    '@ 5 SOA dns.a hostmaster 1 3600 600 86400 5',
    ...[a, b, c].flatMap((region, index) => [`@ NS dns.${region}`, `dns.${region} A 198.19.1.${16 * index + 8}`]),
    ...cases.map(({ label }) => `${label} 30/30 DYNA geoip!${label}`),
    `_status TXT "${'x'.repeat(600)}"\n`,
  ].join('\n'),
}

let rig: Rig
let gdnsd: string

before(async () => {
  rig = await Rig.open('gdnsd')
  const host = loadHostConfig()
  const container = await rig
    .container('node')
    .withUser('root')
    .withEnvironment(findBuildProxies(host.environment, join(dockerFolder(host), 'config.json'), '').buildArguments)
    .withCopyContentToContainer(
      Object.entries(files).map(([name, content]) => ({ content, target: `/etc/gdnsd/${name}` })),
    )
    .withCommand(['sh', '-c', 'unpack-packages gdnsd && exec gdnsd start'])
    .withExposedPorts('53/udp')
    .run()
  const query = encodeQuery('firedrill.test', 'SOA')
  await eventually('gdnsd', async () => sendUdp(await container.at('53/udp'), query), 180_000)
  gdnsd = await container.at('53/udp')
})
after(async () => rig?.[Symbol.asyncDispose]())

const askGdnsd = (query: Buffer): Promise<Reply> => eventually('a response', () => sendUdp(gdnsd, query))

function essentials(reply: Reply) {
  const { id, rcode, flags, questions, answers = [], authorities } = reply
  const records = new Set(answers.map((answer) => JSON.stringify(answer)))
  return { id, rcode, flags, questions, records, authorities, edns: optOf(reply)?.extendedRcode, ecs: subnetOf(reply) }
}

for (const { label, down, name, view } of cases.filter((testCase) => testCase.down.length < 3))
  void it(`${label}: the same response for each client`, async () => {
    for (const client of [undefined, euClient, apClient]) {
      const query = encodeQuery(name, 'A', client === undefined ? {} : withSubnet(client))
      const expected = essentials(await askGdnsd(query))
      // gdnsd takes the scope from its map, even if only one region is left for all clients.
      if (client !== undefined && down.length === 2) expected.ecs = `${client}/0`
      assert.deepEqual(essentials(replyTo(query, view)), expected)
    }
  })

void it("both fail open, and our list of all regions starts with gdnsd's single choice", async () => {
  for (const { name, view } of cases.filter(({ down }) => down.length === 3)) {
    const query = encodeQuery(name, 'A', withSubnet(euClient))
    const ours = dataOf(replyTo(query, view))
    assert.deepEqual([ours.length, ours.slice(0, 1)], [3, dataOf(await askGdnsd(query))])
  }
})

const healthy = cases[0]!
const rawSubnet = (hex: string): Packet => withEdns({ options: [{ code: 8, data: Buffer.from(hex, 'hex') }] })
for (const [title, query] of Object.entries({
  'mixed case': encodeQuery('GeO-nOnE.FireDrill.TEST'),
  SOA: encodeQuery('firedrill.test', 'SOA', withSubnet(euClient)),
  NS: encodeQuery('firedrill.test', 'NS'),
  'a static address': encodeQuery('dns.b.firedrill.test', 'A', withSubnet(euClient)),
  NODATA: encodeQuery(healthy.name, 'MX', withSubnet(euClient)),
  'an empty non-terminal': encodeQuery('b.firedrill.test'),
  NXDOMAIN: encodeQuery(`www.${healthy.name}`, 'A', withSubnet(euClient)),
  'another zone': encodeQuery('example.org'),
  truncation: encodeQuery('_status.firedrill.test', 'TXT'),
  'another opcode': encodeQuery(healthy.name, 'A', { flags: 2 << 11 }),
  'EDNS version 1': encodeQuery(healthy.name, 'A', withEdns({ ednsVersion: 1 })),
  'a subnet of length 0': encodeQuery(healthy.name, 'A', withSubnet('0.0.0.0/0')),
  'a subnet of an unknown family': encodeQuery(healthy.name, 'A', rawSubnet('00031800c61303')),
  'a subnet with too few bytes': encodeQuery(healthy.name, 'A', rawSubnet('00011800c613')),
  'a subnet with bits beyond its prefix': encodeQuery(healthy.name, 'A', rawSubnet('00011700c61303')),
  'a subnet with a scope': encodeQuery(healthy.name, 'A', rawSubnet('00011818c61303')),
}))
  void it(`${title}: the same response`, async () => {
    assert.deepEqual(essentials(replyTo(query, healthy.view)), essentials(await askGdnsd(query)))
  })
