// The trial against small apps that are faulty in one way each, and against sound ones that resemble them.
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { test, type TestContext } from 'node:test'
import { listen } from '#test/fixtures/drivers.ts'
import { createDriver } from './create-driver.ts'
import { Trial } from './trial.ts'
import { type Test, Verifier } from './verify.ts'

interface App {
  /** Returns the status and the body, or null to hang. */
  write(key: string): readonly [number, string] | null
  has(key: string): boolean
}

const accepted = [200, ''] as const

async function settingsOf(context: TestContext, app: App, effect?: { withinMs: number }) {
  const server = createServer(({ method, url = '' }, response) => {
    const key = url.slice(1)
    const reply = method === 'POST' ? app.write(key) : ([app.has(key) ? 200 : 404, key] as const)
    if (reply !== null) response.writeHead(reply[0]).end(reply[1])
  })
  context.after(() => server.closeAllConnections())
  const request = { url: `http://127.0.0.1:${await listen(context, server)}/{key}`, headers: {} }
  const write = [{ ...request, method: 'POST' as const }]
  return { kind: 'http' as const, write, read: [{ ...request, method: 'GET' as const }], effect }
}

async function verify(context: TestContext, app: App, options: Test, effect?: { withinMs: number }) {
  const driver = await createDriver(await settingsOf(context, app, effect), 1)
  context.after(() => driver.close())
  return new Verifier(driver).run(options)
}

/** @param isVisible receives the position of a key among the writes, and the number of reads so far */
function store(isVisible: (index: number, keys: readonly string[], reads: number) => boolean): App {
  const keys: string[] = []
  let reads = 0
  return {
    write: (key) => (keys.push(key), accepted),
    has: (key) => ((reads += 1), keys.includes(key) && isVisible(keys.indexOf(key), keys, reads)),
  }
}

const oneRow = (): App => store((index, keys) => index === keys.length - 1)

function withCache(app: App): App {
  const cache = new Set<string>()
  return { ...app, has: (key) => (app.has(key) ? cache.add(key) : cache).has(key) }
}

for (const [name, app, kind, effect] of [
  ['overwrites one row', oneRow(), 'overwritten'],
  ['overwrites one row behind a read cache', withCache(oneRow()), 'overwritten'],
  ['lets a worker overwrite one row', oneRow(), 'overwritten', { withinMs: 0 }],
  ['keeps only its first row', store((index) => index === 0), 'not-unique'],
  ['stores nothing', store(() => false), 'not-found'],
  ['finds any key', { write: () => accepted, has: () => true }, 'finds-unwritten'],
] as const)
  test(`an app that ${name} is refused`, async (context) => {
    assert.equal((await verify(context, app, { visibleWithinMs: 0 }, effect))?.kind, kind)
  })

for (const [name, app, effect] of [
  ['reads from a replica that lags', store((index, _keys, reads) => reads > 2 + 2 * index)],
  ['completes its second job first', store((index, _keys, reads) => index === 1 || reads > 4), { withinMs: 5000 }],
] as const)
  test(`an app that ${name} is accepted`, async (context) => {
    assert.equal(await verify(context, app, {}, effect), null)
  })

test('a write has the given timeout', async (context) => {
  const problem = await verify(context, { write: () => null, has: () => false }, { timeoutMs: 50 })
  assert.match(String(problem?.message), /a test write failed: .*timeout after 50 ms .*raise "timeout"/)
})

test('a trial lists each request once, and has the visible text of the rejected one only', async (context) => {
  let count = 0
  const page = '<html><head><style>h1 { color: red }</style></head><body><h1>Quota exceeded</h1></body></html>'
  const app = { write: () => ((count += 1) > 1 ? ([403, page] as const) : accepted), has: () => false }
  using trial = await Trial.open(await settingsOf(context, app), 1, {})
  const { requests, problem } = await trial.run({ withSetup: true }, [])
  assert.partialDeepStrictEqual(problem, { kind: 'write', request: { status: 403, text: 'Quota exceeded' } })
  assert.deepEqual(requests, [problem?.request])
})
