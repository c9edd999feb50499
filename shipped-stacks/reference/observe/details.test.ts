import assert from 'node:assert/strict'
import { test } from 'node:test'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { b } from '#test/fixtures/layouts.ts'
import { readDetails } from './details.ts'

test('the details name each data set, even if nothing responds', async () => {
  const topology = referenceTopology.parse({ backups: true, 'more-data-sets': { stock: b } })
  const unreachable = new Proxy({}, { get: () => () => Promise.reject(new Error('timed out')) })
  const { sites } = await readDetails({ topology, gateway: unreachable, wan: unreachable } as never)
  assert.deepEqual(sites[b]?.slice(3), [
    ['controller', 'stock: not responding'],
    ['postgres', 'stock: no heartbeat from its agent'],
    ['backups', 'stock: the object store is not responding'],
    ['designed', 'standby'],
    ['capacity', 'unknown'],
  ])
})
