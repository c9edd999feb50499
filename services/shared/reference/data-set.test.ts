// Data sets share their hosts, so no two of them may share a port.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { dataSetsOf, maxAdditionalDataSets, type Ports, portsOf, topicPrefixOf } from './data-set.ts'

const shared: readonly (keyof Ports)[] = [
  'redis',
  'kafka',
  'objects',
  'etcd',
  'etcdPeer',
  'dns',
  'heartbeat',
  'provisioner',
  'gateway',
  'readiness',
  'steering',
  'uplink',
]

void test('each data set has unique ports, except for shared services', () => {
  const all = Array.from({ length: maxAdditionalDataSets + 1 }, (_, place) => portsOf({ place }))
  const own = all.flatMap((ports) => Object.entries(ports).filter(([name]) => !shared.includes(name as keyof Ports)))
  // Ports must be unique across services too, because several listeners share a host.
  assert.equal(new Set(own.map(([, port]) => port)).size, own.length)
  for (const name of shared) assert.equal(new Set(all.map((ports) => ports[name])).size, 1, name)
  const used = new Set(shared.map((name) => all[0]?.[name]))
  assert.ok(own.every(([, port]) => !used.has(port)))
})

void test('orders comes first; additional data sets keep their order and have a topic prefix', () => {
  const sets = dataSetsOf({ home: a, 'more-data-sets': { stock: b, users: c } })
  assert.deepEqual(
    sets.map(({ name, home }) => `${name} ${home}`),
    ['orders a', 'stock b', 'users c'],
  )
  assert.deepEqual(sets.map(topicPrefixOf), ['', 'stock-', 'users-'])
})
