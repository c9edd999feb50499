import assert from 'node:assert/strict'
import { test } from 'node:test'
import { copiesPartition } from '#services/shared/bridge.ts'
import { bridgeNames } from '#services/shared/multi-writer/topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { KafkaRecord, OpenKafka } from '#services/shared/clients/kafka.ts'
import { createLog } from '#util/log.ts'
import { a as regionA, b as regionB } from '#test/fixtures/layouts.ts'
import { type ChangeLog, openChangeLog } from './change-log.ts'

/** A fetch returns one record, or waits forever at the end of the log. */
function fakeRegion(region: Region, bridge: (typeof bridgeNames)[number]) {
  const logs: Record<string, KafkaRecord[]> = {}
  const broker = { id: 'first', isDown: false }
  const open: OpenKafka = async () => {
    if (broker.isDown) throw new Error('refused')
    return {
      ensureTopic: async () => {},
      topic: async (topic) => ({ id: broker.id + topic, partitions: 1 }),
      offsets: () => assert.fail(),
      close: () => {},
      produce: async (topic, records) => {
        for (const [partition, batch] of records) (logs[`${topic}/${partition}`] ??= []).push(...batch)
        return new Map()
      },
      fetch: async (topic, from) => {
        const [partition, offset] = [...from][0]!
        const record = logs[`${topic}/${partition}`]?.[offset] ?? (await new Promise<never>(() => {}))
        return [{ partition, records: [{ ...record, offset }], nextOffset: offset + 1, endOffset: 0 }]
      },
    }
  }
  const options = { topology: { regions: [regionA, regionB], bridge }, region, log: createLog('test', 'error'), open }
  return { logs, broker, changes: openChangeLog(options), other: openChangeLog({ ...options, channel: 'other' }) }
}

const publish = (log: ChangeLog, ...ids: string[]) => log.publish(ids.map((id) => ({ id, value: Buffer.from(id) })))

/** Resolves after `count` records. The handler rejects once, on record number `failAt`. */
function read(log: ChangeLog, count: number, { includeOwn = true, failAt = 0, position = null as string | null } = {}) {
  const values: string[] = []
  return new Promise<{ values: string[]; position: string }>((resolve) => {
    log.subscribe({
      includeOwn,
      loadPosition: async () => position,
      handle: async (records, next) => {
        if (values.push(...records.map(({ value }) => String(value))) === failAt) throw new Error('planted')
        position = next
        if (values.length === count) resolve({ values: [...values], position })
      },
    })
  })
}

for (const bridge of bridgeNames)
  void test(`reads the copies of the ${bridge} bridge, without other channels or echoes of its own records`, async () => {
    const [here, there] = [fakeRegion(regionA, bridge), fakeRegion(regionB, bridge)]
    await publish(here.changes, 'own')
    await publish(there.other, 'unrelated')
    await publish(there.changes, '1', '2')
    const copies = bridge === 'built-in' ? `changes/${copiesPartition}` : `${regionB}.changes/0`
    here.logs[copies] = [...here.logs['changes/0']!, ...there.logs['changes/0']!]
    assert.deepEqual((await read(here.changes, 2, { includeOwn: false })).values, ['1', '2'])
    assert.deepEqual((await read(here.changes, 3)).values.toSorted(), ['1', '2', 'own'])
  })

void test('resumes from the stored position, unless the topic was recreated', async () => {
  const { changes, broker } = fakeRegion(regionA, 'built-in')
  await publish(changes, '1', '2', '3')
  const { values, position } = await read(changes, 4, { failAt: 2 })
  assert.deepEqual(values, ['1', '2', '2', '3'])
  await publish(changes, '4')
  broker.id = 'second'
  assert.deepEqual((await read(changes, 1, { position })).values, ['1'])
})

void test('publishes again after a failure', async () => {
  const { changes, broker } = fakeRegion(regionA, 'built-in')
  broker.isDown = true
  await assert.rejects(publish(changes, '1'), /refused/)
  broker.isDown = false
  await publish(changes, '2')
  assert.deepEqual((await read(changes, 1)).values, ['2'])
})
