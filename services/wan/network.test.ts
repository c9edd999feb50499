import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sitesOf } from '#protocol/layout.ts'
import { b, standardPlan } from '#test/fixtures/layouts.ts'
import { connectTarget } from './connect.ts'
import { foreignBlocks, classifyInterfaces, wanAddress } from './network.ts'

const inSites = sitesOf(standardPlan).map((site, index) => ({
  name: `eth${7 - index}`,
  address: wanAddress(standardPlan, site),
}))

void test('interfaces are identified regardless of their order', () => {
  const outOfBand = { name: 'eth0', address: '172.20.0.2' }
  const found = classifyInterfaces([outOfBand, ...inSites.toReversed()], standardPlan)
  assert.equal(found.sites[b]?.address, '198.19.1.31')
  assert.deepEqual(found.outOfBand, outOfBand)
})

void test('a missing interface is named', () => {
  assert.throws(
    () => classifyInterfaces(inSites.slice(1), standardPlan),
    /site a has no interface with address 198\.19\.0\.15 \(found .*attach/,
  )
  assert.throws(() => classifyInterfaces(inSites, standardPlan), /exactly one out-of-band interface, but has 0/)
})

void test('every site routes every other site and not itself', () => {
  const blocks = foreignBlocks(standardPlan)
  assert.equal(blocks.length, 30)
  assert.ok(blocks.some(({ block }) => block === '198.19.1.0/28'))
  assert.ok(!blocks.some(({ block }) => block === '198.19.1.16/28'))
})

void test('CONNECT targets', () => {
  assert.deepEqual(connectTarget('postgres.b:5432', standardPlan), {
    host: '198.19.1.18',
    port: 5432,
    localAddress: '198.19.1.31',
  })
  assert.equal(connectTarget('client.na:9000', standardPlan).host, '198.19.3.49')
  assert.throws(() => connectTarget('postgres.zz:5432', standardPlan), /site: expected <host>\.<site>:<port>/)
  assert.throws(() => connectTarget('toString.a:5432', standardPlan), /expected/)
  assert.throws(() => connectTarget('mysql.a:5432', standardPlan), /host: expected one of app, .* found mysql/)
  assert.throws(() => connectTarget('client.a:9000', standardPlan), /host: expected one of app/)
  assert.throws(() => connectTarget('postgres.a:70000', standardPlan), /port/)
})
