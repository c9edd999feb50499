// In-memory comparison of the events of three regions.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { EventTable } from './event-table.ts'

const regions = [a, b, c]

function filled(count: number): EventTable {
  const events = new EventTable(regions)
  for (const region of regions)
    for (let index = 0; index < count; index += 1)
      events.add(region, { eventId: `e${index}`, writeId: `o${index}`, value: Buffer.from(`value ${index}`) })
  return events
}

void test('regions with the same events agree, even with duplicates', () => {
  const events = filled(50)
  events.add(b, { eventId: 'e7', writeId: 'o7', value: Buffer.from('value 7') })
  assert.deepEqual([...events.differences()], [])
  assert.equal(events.size, 50)
  assert.deepEqual(
    regions.map((region) => events.lackedBy(region)),
    [[], [], []],
  )
})

void test('missing events and events with different values or order IDs are detected', () => {
  const events = filled(3)
  const saw = (region: (typeof regions)[number], eventId: string, value: string | null, writeId = 'o'): void => {
    events.add(region, { eventId, writeId, value: value === null ? null : Buffer.from(value) })
  }
  for (const region of [a, c]) saw(region, 'lacked', 'v')
  for (const region of regions) saw(region, 'changed', region === c ? 'other' : 'v')
  for (const region of regions) saw(region, 'of another order', 'v', region === a ? 'x' : 'y')
  for (const region of regions) saw(region, 'twice', 'v')
  saw(b, 'twice', 'other')
  for (const region of regions) saw(region, 'emptied', region === b ? null : 'v')
  assert.deepEqual(
    [...events.differences()].map(({ eventId, missingIn, presentIn, hasOtherValues }) => ({
      eventId,
      missingIn: missingIn.join(''),
      presentIn: presentIn.join(''),
      hasOtherValues,
    })),
    [
      { eventId: 'lacked', missingIn: 'b', presentIn: 'ac', hasOtherValues: false },
      { eventId: 'changed', missingIn: '', presentIn: 'abc', hasOtherValues: true },
      { eventId: 'of another order', missingIn: '', presentIn: 'abc', hasOtherValues: true },
      { eventId: 'twice', missingIn: '', presentIn: 'abc', hasOtherValues: true },
      { eventId: 'emptied', missingIn: '', presentIn: 'abc', hasOtherValues: true },
    ],
  )
  assert.deepEqual(events.lackedBy(b), ['lacked'])
})
