// One journal answers for all data sets of a drill: what went wrong in any of them is in its verdict.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { storyOf } from '#report/story.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { b } from '#test/fixtures/layouts.ts'
import { figuresOf } from './data-sets.ts'
import { measure } from './measure.ts'
import type { DrillRecord } from './record/record.ts'

const good = goodRecord()
const home = { ...good.runbook.topology, home: b }
const stock: DrillRecord = { ...good, runbook: { ...good.runbook, topology: home } }
const journalWith = (record: DrillRecord) => measure({ ...good, dataSets: { stock: figuresOf(measure(record)) } })

void test('a drill of one data set says nothing of others', () => {
  assert.equal(measure(good).dataSets, undefined)
})

void test('each data set has its own figures, the first one too', () => {
  const { verdict, dataSets = {}, rto, checks } = journalWith(stock)
  assert.equal(verdict, 'pass')
  assert.deepEqual(Object.keys(dataSets), ['orders', 'stock'])
  assert.deepEqual(dataSets['orders']?.rto, rto)
  assert.equal(dataSets['stock']?.home, 'b')
  assert.match(checks.find(({ name }) => name === 'data set stock')?.reason ?? '', /objectives are met/)
})

void test('a write that another data set lost fails the drill, and is named', () => {
  const { postgres } = stock.finalReads
  assert.ok(postgres)
  const [, ...ids] = postgres.ids
  const finalReads = { ...stock.finalReads, postgres: { ...postgres, ids: new Set(ids) } }
  const journal = journalWith({ ...stock, finalReads })
  const { verdict, exitCode, dataSets = {}, rpo, checks } = journal
  assert.match(
    storyOf(journal),
    /Data set orders: .* No acknowledged write was lost\.\nData set stock: .* 1 from postgres/,
  )
  assert.deepEqual([verdict, exitCode], ['fail', 1])
  assert.deepEqual([dataSets['orders']?.verdict, dataSets['stock']?.verdict], ['pass', 'fail'])
  assert.deepEqual([rpo.postgres.lostCount, dataSets['stock']?.rpo.postgres.lostCount], [0, 1])
  assert.match(checks.find(({ name }) => name === 'data set stock')?.reason ?? '', /acked writes survive/)
})

void test('a data set that nobody saw out of its bounds is not told as back after 0 ms', () => {
  const journal = journalWith(stock)
  const { dataSets: _, ...alone } = journal
  const told = (restoredMs: number): string => storyOf({ ...alone, rto: { ...alone.rto, restoredMs } })
  assert.match(told(0), /No client area was seen out of its bounds/)
  assert.match(told(1000), /back within its bounds in every client area after 1\.00 s/)
})
