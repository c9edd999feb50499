import assert from 'node:assert/strict'
import { it } from 'node:test'
import { dnsConfig, perSiteBook, sharedBook } from '#test/fixtures/dns-zone.ts'
import { a, ap, b, c, eu, na } from '#test/fixtures/layouts.ts'
import { loadAddressBook } from './addresses.ts'

void it("locates an area's own addresses and the rewritten ones", () => {
  for (const [address, bits, site, scope] of [
    ['198.19.3.0', 24, na, 24],
    ['198.19.1.50', 32, na, 28],
    ['198.19.1.80', 28, ap, 28],
    ['198.19.1.30', 32, b, 28],
    ['198.19.1.0', 24, b, 28],
    ['198.19.1.138', 32, null, 28],
    ['198.19.30.50', 32, null, 24],
    ['198.19.0.0', 16, null, 24],
  ] as const)
    assert.deepEqual(perSiteBook.locate(address, bits), { site, scope }, `${address}/${bits}`)
})

void it('locates only known hosts on a shared network', () => {
  assert.deepEqual(sharedBook.locate('198.19.1.200'), { site: eu, scope: 32 })
  assert.deepEqual(sharedBook.locate('198.19.1.201'), { site: ap, scope: 32 })
  assert.deepEqual(sharedBook.locate('198.19.1.0', 24), { site: null, scope: 32 })
})

void it("translates between a region and its entry point's address from any viewpoint", () => {
  assert.deepEqual([perSiteBook.originAddress(c, eu), perSiteBook.regionOf('198.19.5.41')], ['198.19.4.41', c])
  assert.deepEqual([sharedBook.originAddress(c, eu), sharedBook.regionOf('198.19.1.41')], ['198.19.1.41', c])
  assert.deepEqual([perSiteBook.regionOf('198.19.4.40'), sharedBook.regionOf('198.19.5.41')], [null, null])
})

void it('resolves the entry points by name', async () => {
  const config = dnsConfig()
  const origins = { ...config.origins, hosts: { [a]: 'localhost' } }
  const book = await loadAddressBook({ ...config, origins, addressPlan: null })
  assert.deepEqual([book.originAddress(a, na), book.originAddress(b, na)], ['127.0.0.1', null])
})
