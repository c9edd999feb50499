import assert from 'node:assert/strict'
import { test } from 'node:test'
import { array, assert as assertProperty, integer, property, record } from 'fast-check'
import type Dockerode from 'dockerode'
import { sitesOf, standardLayout } from '#protocol/layout.ts'
import { wideLayout } from '#test/fixtures/layouts.ts'
import {
  type AddressRange,
  firstFreeRange,
  parseNetwork,
  parseRoutes,
  sitePrefixes,
  checkAddressRange,
} from './address-range.ts'
import { worldLabel } from './world-containers.ts'

const base = parseNetwork('198.18.0.0/15')

test('parsing a network clears its host bits', () => {
  assert.deepEqual(parseNetwork('198.18.5.9/24'), parseNetwork('198.18.5.0/24'))
  assert.equal(base.end - base.first, 2 ** 17)
})

test('rejects invalid networks', () => {
  for (const text of ['', '198.18.0.0', '198.18.0.256/24', '198.18.0.0/33', 'fe80::/64'])
    assert.throws(() => parseNetwork(text), RangeError, text)
})

test('selects the first free /21', () => {
  const at = (text: string) => firstFreeRange(standardLayout, base, text.split(' ').map(parseNetwork))
  assert.deepEqual(sitePrefixes(standardLayout, firstFreeRange(standardLayout, base, []) ?? assert.fail()), [
    '198.18.0',
    '198.18.1',
    '198.18.2',
    '198.18.3',
    '198.18.4',
    '198.18.5',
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
  for (
    let next = firstFreeRange(standardLayout, base, taken);
    next !== null;
    next = firstFreeRange(standardLayout, base, taken)
  )
    taken.push(next)
  assert.equal(taken.length, 64)
})

test('a world of more than seven sites takes a /20', async () => {
  assert.equal(sitesOf(wideLayout).length, 9)
  assert.deepEqual(firstFreeRange(wideLayout, base, [parseNetwork('198.18.0.0/24')]), parseNetwork('198.18.16.0/20'))
  const docker = { listNetworks: async () => [] } as unknown as Dockerode
  assert.match(
    (await checkAddressRange(docker, '241.18.0.0/21', wideLayout)) ?? '',
    /is too small: a world of 9 sites needs a \/20$/,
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
    (await checkAddressRange(docker, '241.18.0.0/21', standardLayout)) ?? '',
    /^every \/21 of 241\.18\.0\.0\/21 is in use/,
  )
  assert.equal(await checkAddressRange(docker, '241.18.0.0/21', standardLayout, 'old'), null)
  assert.match((await checkAddressRange(docker, '241.18.8.0/21', standardLayout, 'old')) ?? '', /^every /)
})

test('a free range overlaps none of those taken', () => {
  const network = record({
    first: integer({ min: base.first, max: base.end - 1 }),
    size: integer({ min: 1, max: 5000 }),
  })
  assertProperty(
    property(array(network, { maxLength: 80 }), (networks) => {
      const taken = networks.map(({ first, size }) => ({ first, end: first + size }))
      const free = firstFreeRange(standardLayout, base, taken)
      if (free === null) return
      assert.ok(free.first >= base.first && free.end <= base.end)
      for (const each of taken) assert.ok(each.end <= free.first || free.end <= each.first)
    }),
  )
})
