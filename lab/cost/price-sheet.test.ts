// A price sheet that is wrong is refused at its line and column; one that is right prices each kind of use.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stringify } from 'yaml'
import { sheet, unused } from '#test/fixtures/comparisons.ts'
import { costPerMonth, type RegionUse } from './cost.ts'
import { loadPrices, parsePrices } from './price-sheet.ts'

const text = stringify(sheet)

void test('the shipped sheet says that it is an example, and was not checked', async () => {
  assert.match((await loadPrices('example')).source, /an example.*not checked/)
  await assert.rejects(loadPrices('nothing'), /--prices: expected one of example, or the path of a YAML file/)
})

void test('each mistake is one line with its place', () => {
  assert.deepEqual(parsePrices('own.yaml', text), sheet)
  const mistakes: readonly (readonly [string, string, RegExp])[] = [
    ['  to-clients-gib: 7\n', '', /^own\.yaml:5:3: prices\.to-clients-gib: expected a price .*, found nothing$/],
    ['gib: 7', 'gib: -7', /^own\.yaml:8:19: prices\.to-clients-gib: expected a price of 0 or more.*, found -7$/],
    ['gib: 7', 'gib: $7', /^own\.yaml:8:19: .*found "\$7"$/],
    ['gib: 7', 'gib: 1e308', /^own\.yaml:8:19: .*expected a price of at most/],
    ['gib: 7', 'gib: .inf', /^own\.yaml:8:19: .*found Infinity$/],
    ['gib: 7', 'gib: 7\n  tax: 1', /^own\.yaml:9:3: .*found the key "tax"$/],
    ['2026-01-01', 'today', /^own\.yaml:2:7: date: expected a date.*$/],
    ['EUR', 'euro', /^own\.yaml:3:11: currency: .*$/],
    ['made up', "''", /^own\.yaml:1:9: source: .*$/],
    [text, '', /^own\.yaml:1:1: .*$/],
  ]
  for (const [right, wrong, message] of mistakes)
    assert.throws(
      () =>
        parsePrices(
          'own.yaml',
          text.replace(right, () => wrong),
        ),
      { name: 'RunbookInvalid', message },
    )
})

void test('what is used by the hour is paid 730 times a month, and what is stored once', () => {
  const costOf = (use: Partial<RegionUse>): number => costPerMonth([{ ...unused, ...use }], sheet)
  assert.equal(costOf({ processorSecondsPerHour: 1800 }), 730)
  assert.equal(costOf({ memoryBytes: 2 ** 30 }), 3 * 730)
  assert.equal(costOf({ toRegionsBytesPerHour: 2 ** 30 }), 5 * 730)
  assert.equal(costOf({ toClientsBytesPerHour: 2 ** 30 }), 7 * 730)
  assert.equal(costOf({ diskBytes: 2 ** 30, objectBytes: 2 ** 31 }), 23)
})
