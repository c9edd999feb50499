// Price sheet validation and cost calculation.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stringify } from 'yaml'
import { testPriceSheet, zeroUsage } from '#test/fixtures/comparisons.ts'
import { costPerMonth, type RegionUsage } from './cost.ts'
import { loadPrices, parsePrices } from './price-sheet.ts'

const text = stringify(testPriceSheet)

void test('the built-in sheet is labelled as an unverified example', async () => {
  assert.match((await loadPrices('example')).source, /an example.*not checked/)
  await assert.rejects(
    loadPrices('nothing'),
    /--prices: "nothing" was not found\. Use one of example, or the path of a YAML file/,
  )
})

void test('each error is one line with its file position', () => {
  assert.deepEqual(parsePrices('own.yaml', text), testPriceSheet)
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

void test('hourly usage is billed 730 times a month, and storage once', () => {
  const costOf = (use: Partial<RegionUsage>): number => costPerMonth([{ ...zeroUsage, ...use }], testPriceSheet)
  assert.equal(costOf({ processorSecondsPerHour: 1800 }), 730)
  assert.equal(costOf({ memoryBytes: 2 ** 30 }), 3 * 730)
  assert.equal(costOf({ toRegionsBytesPerHour: 2 ** 30 }), 5 * 730)
  assert.equal(costOf({ toClientsBytesPerHour: 2 ** 30 }), 7 * 730)
  assert.equal(costOf({ diskBytes: 2 ** 30, objectBytes: 2 ** 31 }), 23)
})
