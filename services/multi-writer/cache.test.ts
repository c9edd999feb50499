import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { Cache } from './cache.ts'

function setUp(mode: MultiWriterTopology['cache'], region = b) {
  const stored = new Map<string, string>()
  const state = { value: 1, isDown: false, homeCalls: 0, duringRead: async () => {} }
  const redis = {
    get: async (name: string) => stored.get(name) ?? null,
    psetex: async (name: string, _ttlMs: number, text: string) => stored.set(name, text),
    del: async (names: string[]) => (state.isDown ? assert.fail('down') : names.map((name) => stored.delete(name))),
  }
  const readHome = async () => {
    state.homeCalls += 1
    return state.isDown ? assert.fail('down') : { node: a, value: 9 }
  }
  const cache = new Cache(
    { topology: { cache: mode, 'cache-ttl': 5000, home: a }, region, redis, readHome },
    async () => {
      const { value } = state
      await state.duringRead()
      return { node: region, value }
    },
  )
  const update = (): Promise<void> => {
    state.value = 2
    return cache.invalidateAfter(Promise.resolve(), ['key'])
  }
  return { state, update, read: (key = 'key') => cache.read(key, 'count') }
}

for (const [mode, region, node, value] of [
  ['none', b, b, 2],
  ['ttl', b, b, 1],
  ['invalidate', b, b, 2],
  ['hierarchical', a, a, 2],
  ['hierarchical', b, a, 9],
] as const)
  test(`cache ${mode} in region ${region} returns ${value} from ${node} after an update`, async () => {
    const { read, update } = setUp(mode, region)
    await read()
    await update()
    assert.deepEqual(await read(), { node, value })
  })

test('a read that overlaps an invalidation does not fill the cache', async () => {
  const { state, read, update } = setUp('invalidate')
  state.duringRead = update
  assert.deepEqual([(await read()).value, (await read()).value], [1, 2])
})

test('an entry that missed its invalidation is not served after Redis returns', async ({ mock }) => {
  const now = mock.method(process.hrtime, 'bigint', () => 0n)
  const { state, read, update } = setUp('invalidate')
  await read()
  state.isDown = true
  await update()
  now.mock.mockImplementation(() => 2_000_000_000n)
  assert.equal((await read()).value, 2)
})

test('misses are served locally while home is unreachable, and only one a second tries it', async ({ mock }) => {
  const now = mock.method(process.hrtime, 'bigint', () => 0n)
  const { state, read } = setUp('hierarchical')
  state.isDown = true
  assert.deepEqual([(await read('1')).node, (await read('2')).node, state.homeCalls], [b, b, 1])
  state.isDown = false
  now.mock.mockImplementation(() => 2_000_000_000n)
  assert.deepEqual(
    (await Promise.all([read('3'), read('4')])).map(({ node }) => node),
    [a, b],
  )
  assert.equal((await read('5')).node, a)
})
