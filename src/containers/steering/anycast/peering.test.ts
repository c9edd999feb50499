import assert from 'node:assert/strict'
import { isIPv4 } from 'node:net'
import { test } from 'node:test'
import { areasOf, layoutSchema } from '#schema/topology/layout.ts'
import { peeringOf, tunnelAddress, tunnelCommands, tunnelName } from './peering.ts'

test('the largest layout has distinct, valid tunnels on which both ends agree', () => {
  const regions = Array.from({ length: 7 }, (_, index) => `northamerica-northeast-${index}`)
  const areas = Object.fromEntries(regions.map((region, index) => [`australia-southeastern-${index}`, region]))
  const layout = layoutSchema.parse({ regions, areas, witness: 'w' })
  const addresses = new Set<string>()
  const endsById = new Map<string | undefined, number>()
  for (const site of [...layout.regions, ...areasOf(layout)]) {
    const { self, peers } = peeringOf(layout, site, layout.regions)
    assert.equal(new Set(peers.map(tunnelName).filter((name) => name.length <= 15)).size, 7)
    for (const peer of peers) {
      assert.deepEqual(peeringOf(layout, peer.site, layout.regions).self, peer)
      const id = /address (?:\w\w:){5}\w\w .* vxlan id (\d+)/.exec(tunnelCommands(self, peer, '198.18.0.1').join())?.[1]
      endsById.set(id, (endsById.get(id) ?? 0) + 1)
      addresses.add(tunnelAddress(self, peer))
    }
  }
  assert.equal([...addresses].filter(isIPv4).length, 2 * 49)
  assert.deepEqual(new Set(endsById.values()), new Set([2]))
})
