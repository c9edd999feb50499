import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { findEndpoint } from './docker-endpoint.ts'
import { detectNamespaceMismatch, type NetworkFacts } from './other-network.ts'

const endpoint = (environment: Readonly<Record<string, string>> = {}): NetworkFacts['endpoint'] =>
  findEndpoint(loadHostConfig({ DOCKER_CONFIG: '/nonexistent', ...environment }))
const inside: NetworkFacts = {
  endpoint: endpoint(),
  product: { name: 'Docker Engine', hasOwnMachine: false, caveat: null },
  kernel: '6.12.1',
  ownKernel: '6.12.1',
  ownAddresses: ['127.0.0.1', '::1', '172.17.0.5'],
  bridge: '172.17.0.1',
}

void test('suggests FIREDRILL_HOST in a container with the Docker socket mounted', () => {
  const problem = detectNamespaceMismatch(inside)
  assert.match(problem?.reason ?? '', /in another network namespace \(its bridge address 172\.17\.0\.1/)
  assert.match(problem?.fix ?? '', /FIREDRILL_HOST=172\.17\.0\.1$/)
})

for (const [situation, facts] of [
  ['Docker is in the same namespace', { ownAddresses: ['127.0.0.1', '192.0.2.7', '172.17.0.1'] }],
  ['FIREDRILL_HOST is set', { endpoint: endpoint({ FIREDRILL_HOST: '172.17.0.1' }) }],
  ['Docker is reached over TCP', { endpoint: endpoint({ DOCKER_HOST: 'tcp://docker:2375' }) }],
  ['Docker runs in a virtual machine', { kernel: '6.6.0-linuxkit' }],
  ['Docker forwards ports', { product: { name: 'OrbStack', hasOwnMachine: true, caveat: null } }],
  ['Docker has no default bridge', { bridge: null }],
] as const)
  void test(`reports no mismatch if ${situation}`, () => {
    assert.equal(detectNamespaceMismatch({ ...inside, ...facts }), null)
  })
