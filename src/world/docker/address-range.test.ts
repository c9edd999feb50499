import assert from 'node:assert/strict'
import { test } from 'node:test'
import { array, assert as assertProperty, integer, property, record } from 'fast-check'
import { type AddressRange, parseNetwork } from '#util/ipv4-address.ts'
import { checkAddressRange, firstFreeRange, networkPrefixes, parseRoutes, requireFreeSubnets } from './address-range.ts'
import { worldLabel } from './world-containers.ts'
import type { PreparedWorld } from '../deployment.ts'
import type Dockerode from 'dockerode'

const base = parseNetwork('198.18.0.0/15')

test('parsing a network clears its host bits', () => {
  assert.deepEqual(parseNetwork('198.18.5.9/24'), parseNetwork('198.18.5.0/24'))
  assert.equal(base.end - base.first, 2 ** 17)
})

test('rejects invalid networks', () => {
  for (const text of ['', '198.18.0.0', '198.18.0.256/24', '198.18.0.0/33', '198.18/15', '198.018.0.0/15', 'fe80::/64'])
    assert.throws(() => parseNetwork(text), RangeError, text)
})

test('selects the first free /21', () => {
  const at = (text: string) => firstFreeRange(6, base, text.split(' ').map(parseNetwork))
  assert.deepEqual(networkPrefixes(6, firstFreeRange(6, base, []) ?? assert.fail()), [
    '198.18.0',
    '198.18.1',
    '198.18.2',
    '198.18.3',
    '198.18.4',
    '198.18.5',
    '198.18.6',
  ])
  assert.deepEqual(at('198.18.3.0/24'), parseNetwork('198.18.8.0/21'))
  assert.deepEqual(at('198.18.0.0/21 198.18.17.4/32'), parseNetwork('198.18.8.0/21'))
  assert.deepEqual(at('198.18.0.0/16'), parseNetwork('198.19.0.0/21'))
  assert.equal(at('198.0.0.0/8'), null)
})

test('ignores the two /1 routes of a full-tunnel VPN', () => {
  const route = (destination: string, mask: string): string =>
    ['tun0', destination, '0100080A', '0003', '0', '0', '0', mask, '0', '0', '0'].join('\t')
  const halves = [route('00000000', '00000080'), route('00000080', '00000080'), route('00000000', '00000000')]
  assert.deepEqual(parseRoutes(['Iface\tDestination', ...halves, ''].join('\n')), [])
  assert.deepEqual(parseRoutes(['Iface', route('000012C6', '0000FEFF')].join('\n')), [parseNetwork('198.18.0.0/15')])
})

test('64 worlds fit, and none overlaps another', () => {
  const taken: AddressRange[] = []
  for (let next = firstFreeRange(6, base, taken); next !== null; next = firstFreeRange(6, base, taken)) taken.push(next)
  assert.equal(taken.length, 64)
})

test('a world of more than seven sites takes a /20', async () => {
  assert.deepEqual(firstFreeRange(9, base, [parseNetwork('198.18.0.0/24')]), parseNetwork('198.18.16.0/20'))
  const docker = { listNetworks: async () => [] } as unknown as Dockerode
  assert.match(
    (await checkAddressRange(docker, '241.18.0.0/21', 9)) ?? '',
    /is too small: a world of 9 networks needs a \/20$/,
  )
})

test('the range of a world that is being replaced counts as free', async () => {
  const networks = [
    { Labels: { [worldLabel]: 'old' }, IPAM: { Config: [{ Subnet: '241.18.0.0/24' }] } },
    { Labels: { [worldLabel]: 'other' }, IPAM: { Config: [{ Subnet: '241.18.8.0/24' }] } },
  ]
  const docker = {
    listNetworks: async ({ filters }: { filters: { label: readonly string[] } }) =>
      networks.filter(({ Labels }) => filters.label.every((each) => each === `${worldLabel}=${Labels[worldLabel]}`)),
  } as unknown as Dockerode
  assert.match(
    (await checkAddressRange(docker, '241.18.0.0/21', 6)) ?? '',
    /^every \/21 of 241\.18\.0\.0\/21 is in use/,
  )
  assert.equal(await checkAddressRange(docker, '241.18.0.0/21', 6, 'old'), null)
  assert.match((await checkAddressRange(docker, '241.18.8.0/21', 6, 'old')) ?? '', /^every /)
})

test('a free range overlaps none of those taken', () => {
  const network = record({
    first: integer({ min: base.first, max: base.end - 1 }),
    size: integer({ min: 1, max: 5000 }),
  })
  assertProperty(
    property(array(network, { maxLength: 80 }), (networks) => {
      const taken = networks.map(({ first, size }) => ({ first, end: first + size }))
      const free = firstFreeRange(6, base, taken)
      if (free === null) return
      assert.ok(free.first >= base.first && free.end <= base.end)
      for (const each of taken) assert.ok(each.end <= free.first || free.end <= each.first)
    }),
  )
})

test('a stated subnet must not overlap a network of anything but the same world', async () => {
  const network = (subnet: string) => ({ ipam: { config: [{ subnet }] } })
  const stack = (subnet: string): PreparedWorld => ({
    fingerprint: '',
    secrets: [],
    networkCount: 1,
    composeFile: ({ prefixes }) => ({
      services: {},
      volumes: {},
      networks: { front: network(`${prefixes[0]}.0/24`), back: network(subnet) },
    }),
  })
  const existing = {
    Name: 'old_back',
    Labels: { 'firedrill.world': 'old' },
    IPAM: { Config: [{ Subnet: '172.28.0.0/16' }] },
  }
  const docker = { listNetworks: async () => [existing] } as never
  await requireFreeSubnets(docker, stack('172.29.5.0/24'), 'new')
  await requireFreeSubnets(docker, stack('172.28.5.0/24'), 'old')
  await assert.rejects(
    requireFreeSubnets(docker, stack('172.28.5.0/24'), 'new'),
    /172\.28\.5\.0\/24 of network back overlaps the Docker network old_back; .* down --world old$/,
  )
})
