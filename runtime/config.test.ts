import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scriptVariables } from '#protocol/reference/script-variables.ts'
import { referenceTopology } from '#protocol/reference/topology.ts'
import { areaName } from '#protocol/sites.ts'
import { cloudLayout, topologyVariable } from '#test/fixtures/layouts.ts'
import { loadClientConfig, loadRegionConfig, loadWorldConfig } from './config.ts'

const settings = { ...cloudLayout, home: 'us-east-1', 'more-data-sets': { stock: 'us-east-1-2' }, 'dns-ttl': '7s' }

void test('a process of the reference stack reads its settings from the topology', () => {
  const source = { ...topologyVariable(settings), FIREDRILL_SITE: 'us-east-1-2' }
  const { site, dnsTtlS, dataSets } = loadRegionConfig(source)
  assert.deepEqual([site, dnsTtlS, dataSets[1]?.home], ['us-east-1-2', 7, 'us-east-1-2'])
  assert.throws(() => loadClientConfig(source), /FIREDRILL_SITE: expected one of new-york, australiaeast/)
  assert.throws(() => loadWorldConfig({ FIREDRILL_TOPOLOGY: '{' }), /FIREDRILL_TOPOLOGY: expected JSON/)
})

void test('a client loads the settings of any stack, and its errors do not quote them', () => {
  const topology = { stack: 'other', regions: ['a'], areas: { a: 'a' }, home: 'a' }
  const client = { driver: { kind: 'command', workloads: ['set'] }, members: [], replicas: [], secrets: ['hunter2'] }
  const source = { FIREDRILL_TOPOLOGY: JSON.stringify(topology), FIREDRILL_SITE: 'a' }
  assert.deepEqual(loadClientConfig({ ...source, FIREDRILL_CLIENT: JSON.stringify(client) }).client, client)
  assert.throws(
    () => loadClientConfig({ ...source, FIREDRILL_CLIENT: '{"hunter2' }),
    /FIREDRILL_CLIENT: expected JSON$/,
  )
  assert.throws(() => loadWorldConfig(source), /expected the reference stack, found other/)
})

void test('the load balancer receives the regions of each data set, nearest first', () => {
  const topology = referenceTopology.parse({
    ...settings,
    replicas: { stock: ['us-east-1', 'us-east-1-2'] },
    links: { 'australiaeast <-> us-east-1': '99.5ms' },
  })
  assert.equal(
    scriptVariables(topology, areaName.parse('australiaeast'))['FIREDRILL_BACKENDS'],
    'orders:us-east-1:us-east-1-2,northamerica-northeast-2,us-east-1 stock:us-east-1-2:us-east-1-2,us-east-1',
  )
})
