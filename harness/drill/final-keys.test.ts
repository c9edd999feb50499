import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FinalStateContext } from '#harness/stack.ts'
import type { Member } from '#protocol/data-set.ts'
import { divergedPrimaries } from '#protocol/driver.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readFinalKeys } from './final-keys.ts'

const source = { service: 'client', port: 9000 }
const progress: FinalStateContext['progress'] = { step: (_title, work) => work(() => {}) }
const oneWrite = {
  progress,
  lostRegions: [],
  signal: AbortSignal.any([]),
  operations: [{ kind: 'write', key: 'x', sentNs: '1' }],
} as unknown as FinalStateContext

/** Each argument lists a region's successive readings, one letter per key. Null is a failed read. */
async function read(withinMs: number, ...regions: (string | null)[][]): Promise<readonly unknown[]> {
  const control = (host: string) => {
    const keys = regions[Number(host.at(-1))]?.shift()
    return keys == null ? Promise.reject(new Error('unreachable')) : Promise.resolve({ present: keys.split('') })
  }
  const world = { topology: { regions: Object.keys(regions) }, gateway: { control }, sleep: () => Promise.resolve() }
  const { finalReads, checks } = await readFinalKeys(world as unknown as RunningWorld, source, oneWrite, withinMs)
  return [finalReads.primary && [...finalReads.primary.keys].join(''), ...checks.map(({ status }) => status)]
}

test('a write that is rolled back after the first read is not present', async () => {
  assert.deepEqual(await read(60_000, ['xy', 'x', 'x'], ['xy', 'x', 'x']), ['x', 'pass', 'pass'])
})

test('regions that keep different data fail a check, and only their common keys are present', async () => {
  assert.deepEqual(await read(-1, ['xy', 'xy'], ['xz', 'xz']), ['x', 'pass', 'fail'])
})

test('an unreadable region is not mistaken for an empty one', async () => {
  assert.deepEqual(await read(-1, ['xy', 'xy'], [null, null]), ['xy', 'unknown', 'unknown'])
  assert.deepEqual(await read(-1, ['xy', 'x'], [null, null]), [null, 'unknown'])
})

test('external servers that both accept writes and have different keys fail a check', async () => {
  const control = () => Promise.reject(new Error(`one and other ${divergedPrimaries}`))
  const world = { topology: { regions: ['local'], external: {} }, gateway: { control }, sleep: () => Promise.resolve() }
  const { checks } = await readFinalKeys(world as unknown as RunningWorld, source, oneWrite, -1)
  assert.partialDeepStrictEqual(checks, [{ name: 'servers agree', status: 'fail' }])
})

/** `old` in east and the promoted `new` in west are both primary. `stored` has the rows by member or by region. */
async function readTwoPrimaries(stored: Record<string, string>) {
  const control = async (host: string, { body }: { body: { member?: string } }) => {
    const rows = stored[body.member ?? host.replace('client.', '')]!.split('')
    return { present: rows.filter((key) => key !== '?'), listed: rows }
  }
  const world = { topology: { regions: ['east', 'west'] }, gateway: { control }, sleep: () => Promise.resolve() }
  const members = Object.entries({ old: 'east', new: 'west' }).map(
    ([service, site]) => ({ service, site, role: 'primary' }) as Member,
  )
  const operations = ['a', 'b', 'c', 'z'].map((key, index) => ({
    kind: 'write',
    key,
    outcome: 'ok',
    sentNs: `${index}`,
  }))
  const events = [{ kind: 'promoted', atNs: '2', detail: { region: 'west', service: 'new' } }]
  const context = {
    progress,
    lostRegions: [],
    signal: AbortSignal.any([]),
    operations,
    events,
  } as unknown as FinalStateContext
  return (
    await readFinalKeys(world as unknown as RunningWorld, { service: 'client', port: 9000, members }, context, -1)
  ).finalReads
}

for (const [title, stored, names] of [
  ['the driver refuses to read', { old: 'abc', new: 'az' }, ['old', 'new']],
  ['a proxy shows only the old one', { old: 'abc', new: 'az', east: 'abc', west: 'abc' }, ['old', 'new']],
  ['only the apps can be read', { east: 'abc', west: 'az' }, ['east', 'west']],
] as const)
  test(`the promoted one of two primaries is the source of truth if ${title}`, async () => {
    const { primary, sides } = await readTwoPrimaries(stored)
    assert.deepEqual(primary?.keys, new Set('az'))
    assert.deepEqual(
      [...sides!],
      [
        [names[0], new Set('abc')],
        [names[1], new Set('az')],
      ],
    )
  })

test('apps that all read the old primary do not prove that the new one lost its writes', async () => {
  const { primary, sides } = await readTwoPrimaries({ east: 'abc', west: 'abc' })
  assert.deepEqual([primary, Object.fromEntries(sides!)], [null, { old: null, new: null }])
  assert.deepEqual((await readTwoPrimaries({ east: 'az', west: 'az' })).primary?.keys, new Set('az'))
})

test('repeated rows and rows that nobody sent are recorded', async () => {
  const { badRows } = await readTwoPrimaries({ old: 'aaa', new: 'az?' })
  assert.deepEqual(badRows, { duplicated: ['a'], altered: [], unexpected: ['?'] })
})

test('a standby that lacks an older write than it has fails a check, but one that only lags does not; its wrong values count', async () => {
  const failedChecks = async (standby: string, altered: string[] = []): Promise<readonly string[]> => {
    const control = async (_host: string, { body }: { body: { member?: string } }) =>
      body.member ? { present: standby.split(''), altered, isStandby: true } : { present: ['a', 'b', 'c'] }
    const world = { topology: { regions: ['east'] }, gateway: { control }, sleep: () => Promise.resolve() }
    const members = [{ service: 'db2', site: 'east', role: 'standby' } as Member]
    const progress: FinalStateContext['progress'] = { step: (_title, work) => work(() => {}) }
    const operations = ['a', 'b', 'c'].map((key, at) => ({
      kind: 'write',
      key,
      outcome: 'ok',
      sentNs: `${at}0`,
      doneNs: `${at}1`,
    }))
    const context = {
      progress,
      lostRegions: [],
      signal: AbortSignal.any([]),
      operations,
    } as unknown as FinalStateContext
    const { checks, finalReads } = await readFinalKeys(
      world as unknown as RunningWorld,
      { service: 'client', port: 9000, members },
      context,
      -1,
    )
    assert.deepEqual(finalReads.behind, { db2: 2 })
    assert.deepEqual(finalReads.badRows?.altered, altered)
    return checks.filter(({ status }) => status !== 'pass').map(({ reason }) => reason)
  }
  assert.deepEqual(await failedChecks('c'), ['db2 lacks 2 acked writes although it has later ones'])
  assert.deepEqual(await failedChecks('a', ['a']), [])
})
