import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BridgeCheckpoint } from '#services/shared/bridge.ts'
import { eventHeaders } from '#services/shared/bridge.ts'
import { runProcedure } from '#services/shared/procedure.ts'
import { a } from '#test/fixtures/layouts.ts'
import { CopySteps, type SourceRecord } from './copy-steps.ts'

const ignore = (): void => undefined
const partitionWith = (origin: string, epochs: readonly number[]): SourceRecord[] =>
  epochs.map((epoch, offset) => ({
    offset,
    headers: {
      [eventHeaders.id]: `${origin}${offset}`,
      [eventHeaders.origin]: origin,
      [eventHeaders.epoch]: String(epoch),
    },
  }))
const source = [[], partitionWith('a', [1, 1, 2, 2]), [], partitionWith('c', [1])]
const filled = { source: a, topicId: 'source', offsets: [0, 0, 0, 0], epoch: 0, historyTo: null }

/** Runs two fetches. Returns the partitions of each fetch, and the ids of the copies by partition. */
async function copy(checkpoint: BridgeCheckpoint | null, { failsOnce = false } = {}) {
  const fetches: string[] = []
  const copies: Record<number, unknown[]> = {}
  const steps = new CopySteps<SourceRecord>({
    source: a,
    knowledge: { epoch: 0, copied: 0, refused: 0 },
    nowMs: () => 0,
    isStopped: () => fetches.length === 2,
    isFilling: () => false,
    hasEvent: () => false,
    markCopied: ignore,
    endTurn: ignore,
    filled: ignore,
    copying: ignore,
    judged: ignore,
    close: ignore,
    interrupted: () => false,
  })
  await runProcedure(steps.run(), {
    openLocal: () => 'local',
    readCheckpoint: () => structuredClone(checkpoint),
    openSource: () => ({ id: 'source', log: source.map(({ length }) => ({ first: 0, end: length })) }),
    fetch: (offsets) => {
      fetches.push([...offsets.keys()].join())
      return [...offsets].map(([partition, offset]) => {
        const log = source[partition] ?? []
        return { partition, records: log.slice(offset), nextOffset: log.length }
      })
    },
    produce: (batch) => {
      if (failsOnce && fetches.length === 1) throw new Error('connection lost')
      for (const [partition, records] of batch)
        (copies[partition] ??= []).push(...records.map(({ headers }) => headers[eventHeaders.id]))
    },
    beginFilling: ignore,
    takeTurn: ignore,
    writeCheckpoint: ignore,
    expectLocal: ignore,
    pause: ignore,
  })
  return { fetches, copies }
}

test("the source's copies are not fetched, and only the first copy of an epoch keeps its partition", async () => {
  assert.deepEqual(await copy(filled), { fetches: ['0,1,2', '0,1,2'], copies: { 1: ['a0', 'a2'], 3: ['a1', 'a3'] } })
})

test("a new Kafka fetches the source's copies until it is filled", async () => {
  assert.deepEqual(await copy(null), {
    fetches: ['0,1,2,3', '0,1,2'],
    copies: { 1: ['a0', 'a2'], 3: ['a1', 'a3', 'c0'] },
  })
})

test('the fence of an epoch is written again after a failed produce request', async () => {
  assert.deepEqual((await copy(filled, { failsOnce: true })).copies, { 1: ['a2'], 3: ['a3'] })
})
