import assert from 'node:assert/strict'
import { test } from 'node:test'
import { siteEntries, siteKeys, regionAt, standardLayout, mapSites, valueForSite } from '#schema/topology/layout.ts'
import { areaName, regionName, siteName } from '#schema/topology/sites.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'

const { regions } = standardLayout

void test('site names must be valid in host names and Postgres', () => {
  for (const shape of [regionName, areaName, siteName]) {
    for (const good of ['a', 'na', 'west2', 'us-east-1', 'australiaeast', 'a'.repeat(24)])
      assert.ok(shape.safeParse(good).success, good)
    for (const bad of ['', 'A', '2west', 'us-', '-us', 'us_east', 'a.b', 'a\n', 'a'.repeat(25), 'é', 5, null])
      assert.match(shape.safeParse(bad).error?.issues[0]?.message ?? '', /^expected the name of a /, String(bad))
  }
})

void test('role names are reserved', () => {
  for (const name of ['primary', 'standby', 'second-standby', 'others', 'home', 'random'])
    assert.match(regionName.safeParse(name).error?.message ?? '', /not reserved/)
})

void test('a per-site record keeps the region order and rejects an unknown site', () => {
  const table = mapSites(regions, (region) => region.toUpperCase())
  assert.equal(valueForSite(table, b), 'B')
  assert.deepEqual(siteKeys(table), regions)
  assert.deepEqual(siteEntries(table).at(-1), ['c', 'C'])
  assert.throws(
    () => valueForSite(table, regionName.parse('d')),
    new RangeError('unknown site "d"; the sites are a, b, c'),
  )
})

void test('looks up a region by index', () => {
  assert.deepEqual([regionAt(regions, 0), regionAt(regions, 2)], [a, c])
  assert.throws(() => regionAt(regions, 3), /there is no region at index 3; the regions are a, b, c/)
})
