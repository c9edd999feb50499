// The evidence about logouts, against an app on the loopback interface.
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { test, type TestContext } from 'node:test'
import { add, listen } from '#test/fixtures/drivers.ts'
import { createHttpDriver } from './driver.ts'

type Reply = readonly [status: number, headers?: Record<string, string | string[]>, body?: string]

const timeoutMs = 10_000
const deletion = { 'set-cookie': 'sid=; Max-Age=0' }

class App {
  readonly sessions = new Set<string>()
  /** By key, the session that wrote it. */
  readonly notes = new Map<string, string>()
  logins = 0
  hasOneSession = false
  hasPrivateNotes = false
  /** While it is set, nobody can log in, and every other request gets this response. */
  outage: Reply | undefined

  handle(method: string, path: string, cookies: string): Reply {
    if (path === '/login') return this.outage === undefined ? this.#logIn() : [503]
    if (this.outage !== undefined) return this.outage
    const session = /sid=(\d+)/.exec(cookies)?.[1] ?? ''
    if (!this.sessions.has(session)) return [401]
    if (method === 'PUT') this.notes.set(path, session)
    const isVisible = this.hasPrivateNotes ? this.notes.get(path) === session : this.notes.has(path)
    return isVisible ? [200, { 'set-cookie': 'flash=; Max-Age=0' }, path] : [404]
  }

  #logIn(): Reply {
    this.logins += 1
    if (this.hasOneSession) this.sessions.clear()
    this.sessions.add(`${this.logins}`)
    return [200, { 'set-cookie': [`sid=${this.logins}`, 'flash=welcome'] }]
  }
}

async function start(context: TestContext) {
  const app = new App()
  const server = createServer(({ method, url, headers: { cookie = '' } }, response) => {
    const [status, headers, body] = app.handle(method!, url!, cookie)
    response.writeHead(status, headers).end(body)
  })
  const origin = `http://127.0.0.1:${await listen(context, server)}`
  const driver = createHttpDriver({
    kind: 'http',
    login: [{ method: 'POST', url: `${origin}/login`, headers: {} }],
    write: [{ method: 'PUT', url: `${origin}/{key}`, headers: {} }],
    read: [{ method: 'GET', url: `${origin}/{key}`, headers: {} }],
  })
  context.after(() => driver.close())
  await add(driver, 'before')

  async function sufferOutage(reply: Reply): Promise<void> {
    app.outage = reply
    await add(driver, 'during')
    app.outage = undefined
  }
  return { app, driver, logins: driver.logins!, sufferOutage }
}

for (const [title, reply, sign, state] of [
  ['a redirect that deletes the cookie', [302, { location: '/login', ...deletion }], 'demand', 'removed'],
  ['a redirect that replaces the cookie', [302, { location: '/login', 'set-cookie': 'sid=0' }], 'demand', 'removed'],
  ['an error page that deletes the cookie', [500, deletion], 'cookie', 'removed'],
  ['a 401 that keeps the session', [401], 'demand', 'valid'],
  ['a 401 that renews the cookie', [401, { 'set-cookie': 'sid=1; Max-Age=60' }], 'demand', 'valid'],
  ['a 400', [400], 'refusal', 'valid'],
] as const)
  test(`after ${title}, the old login is ${state}`, async (context) => {
    const { app, logins, sufferOutage } = await start(context)
    await sufferOutage(reply)
    assert.partialDeepStrictEqual(logins.list().logouts, [{ id: 1, sign }])
    assert.equal((await logins.retry({ id: 1, timeoutMs })).state, state)
    assert.ok(!app.notes.has('/during'), 'the failed write was repeated')
  })

test('an error page that deletes only a flash message is no logout', async (context) => {
  const { logins, sufferOutage } = await start(context)
  await sufferOutage([503, { 'set-cookie': 'flash=; Max-Age=0' }])
  assert.deepEqual(logins.list(), { logouts: [] })
})

test('a lost session is recorded although its request succeeds, and a control shows whether it expires', async (context) => {
  const { app, driver, logins } = await start(context)
  const request = { id: 1, timeoutMs }
  app.sessions.clear()
  assert.equal((await add(driver, 'after')).outcome, 'ok')
  assert.equal((await logins.retry(request)).state, 'ended')
  await logins.openControl(request)
  assert.equal((await logins.tryControl(request)).state, 'valid')
  app.sessions.delete(`${app.logins}`)
  assert.equal((await logins.tryControl(request)).state, 'ended')
  app.outage = [503]
  assert.equal((await logins.retry(request)).state, 'untested')
})

test("if the client's own login ends the old one, that also ends the control", async (context) => {
  const { app, driver, logins, sufferOutage } = await start(context)
  const request = { id: 1, timeoutMs }
  app.hasOneSession = true
  await sufferOutage([400])
  await logins.refresh({ maxAgeMs: 0, timeoutMs })
  await add(driver, 'after')
  assert.equal((await logins.retry(request)).state, 'ended')
  await logins.openControl(request)
  assert.equal((await logins.tryControl(request)).state, 'ended')
})

for (const hasPrivateNotes of [false, true])
  test(`an old login is ${hasPrivateNotes ? 'kept if only it can read its writes' : 'replaced'}`, async (context) => {
    const { app, driver, logins } = await start(context)
    app.hasPrivateNotes = hasPrivateNotes
    await driver.finalRead([{ key: 'before', id: null }], timeoutMs)
    await logins.refresh({ maxAgeMs: 60_000, timeoutMs })
    assert.equal(app.logins, 1)
    await logins.refresh({ maxAgeMs: 0, timeoutMs })
    await add(driver, 'after')
    assert.equal(app.notes.get('/after'), hasPrivateNotes ? '1' : '2')
  })
