import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Host } from './assign-hosts.ts'
import { isEncrypted, parsePath, probeOverlay } from './probe.ts'

test('the MTU of a path is the largest packet that passed', () => {
  assert.deepEqual(parsePath('1450 0.2\n1340\n1350\n1000'), { roundTripMs: 0.2, mtu: 1350, excessBytes: 100 })
  assert.equal(parsePath('1450 0.2'), null)
  assert.equal(parsePath(''), null)
})

test('encryption requires IPsec traffic in both directions', () => {
  const used = 'src 192.0.2.1 dst 192.0.2.3\nsrc 192.0.2.20 dst 192.0.2.1\nsrc 192.0.2.1 dst 192.0.2.20'
  assert.deepEqual(
    ['20', '2', '3'].map((last) => isEncrypted(used, `192.0.2.${last}`)),
    [true, false, false],
  )
})

test('a failed probe ends only when its network has disappeared from every host', async () => {
  const pollsUntilGone = { hub: 1, remote: 3 }
  const fakeHost = (name: keyof typeof pollsUntilGone): Host => {
    const docker = {
      pruneContainers: async () => {},
      pruneNetworks: async () => {},
      createNetwork: async () => ({ remove: async () => {} }),
      createContainer: () => Promise.reject(new Error('planted')),
      listNetworks: async () => (--pollsUntilGone[name] > 0 ? [{}] : []),
    }
    return { name, engine: { docker } } as unknown as Host
  }
  const probe = { hub: fakeHost('hub'), remotes: [fakeHost('remote')], signal: new AbortController().signal }
  await assert.rejects(probeOverlay(probe, { encrypted: false, underlayMtu: 1500, waitS: 1 }), /planted/)
  assert.deepEqual(pollsUntilGone, { hub: 0, remote: 0 })
})
