import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cloudLayout } from '#test/fixtures/layouts.ts'
import { topologyVariable } from '#test/fixtures/reference-layouts.ts'
import { loadRegionConfig, loadWorldConfig } from '#services/shared/reference/config.ts'
import { loadClientConfig } from './config.ts'

const settings = { ...cloudLayout, home: 'us-east-1', 'more-data-sets': { stock: 'us-east-1-2' } }

void test('a process of the reference stack reads its settings from the topology', () => {
  const source = { ...topologyVariable(settings), FIREDRILL_SITE: 'us-east-1-2' }
  const { site, dataSets } = loadRegionConfig(source)
  assert.deepEqual([site, dataSets[1]?.home], ['us-east-1-2', 'us-east-1-2'])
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
