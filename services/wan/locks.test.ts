// World locks over real connections: exclusion, release, owner death and WAN restarts.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { lockUpgrade, type LockOwner } from '#protocol/locks.ts'
import { onLines } from '#runtime/lines.ts'
import { createLog } from '#runtime/log.ts'
import { handleLockUpgrade } from './lock-connections.ts'
import { Locks, reconnectGraceMs } from './locks.ts'

const owner = (id: string, doing = 'run region-loss'): LockOwner => ({
  id: `${id}-of-a-test`,
  doing,
  user: 'x',
  pid: 123,
  host: 'h',
  machine: 'm',
  started: '1',
  checkout: '/a\u2028b',
  since: '2026-01-01T12:03:04.000Z',
})

/** A WAN that can be restarted, and its clock. */
class Wan {
  nowMs = 0
  locks: Locks
  readonly #file: string
  readonly #server = createServer()
  readonly #open = new Set<Socket>()

  constructor(context: TestContext) {
    const folder = mkdtempSync(join(tmpdir(), 'firedrill-holds-'))
    this.#file = join(folder, 'holds.json')
    this.locks = this.#read()
    this.#server.on('upgrade', (request, socket, head: Buffer) => {
      this.#open.add(socket as Socket)
      const authorized = request.headers.authorization === 'Bearer token'
      const log = createLog('wan', 'fatal', {})
      handleLockUpgrade({ request, socket, head, authorized, tokenDescription: 'the token', locks: this.locks, log })
    })
    this.#server.listen(0, '127.0.0.1')
    context.after(async () => {
      // Closing a socket writes the lock file, so wait before removing the folder.
      await Promise.all(
        [...this.#open].map(async (socket) => {
          if (!socket.closed) await once(socket.destroy(), 'close')
        }),
      )
      this.#server.close()
      rmSync(folder, { recursive: true })
    })
  }

  /** Simulates kill -9: open connections are not recorded as closed. */
  restart(): void {
    this.locks = this.#read()
  }

  #read(): Locks {
    return new Locks(this.#file, () => this.nowMs)
  }

  async connect(path = '/locks/driver', token = 'token'): Promise<Client> {
    if (!this.#server.listening) await once(this.#server, 'listening')
    const { port } = this.#server.address() as AddressInfo
    const headers = { connection: 'upgrade', upgrade: lockUpgrade, authorization: `Bearer ${token}` }
    const upgrade = request({ host: '127.0.0.1', port, path, headers, agent: false })
    upgrade.end()
    const response = once(upgrade, 'response').then(([{ statusCode }]) => assert.fail(`answered ${statusCode}`))
    const [, socket] = (await Promise.race([once(upgrade, 'upgrade'), response])) as [unknown, Socket]
    return new Client(socket)
  }

  async waitForState(state: string): Promise<void> {
    while (this.locks.status('driver').state !== state) await new Promise((resolve) => setImmediate(resolve))
  }
}

class Client {
  readonly socket: Socket
  readonly #received: unknown[] = []
  #wake: () => void = () => {}

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('error', () => {})
    onLines(socket, (line) => {
      if (line === '') return
      this.#received.push(JSON.parse(line))
      this.#wake()
    })
  }

  async send(line: object): Promise<unknown> {
    this.socket.write(`${JSON.stringify(line)}\n`)
    return this.next()
  }

  async next(): Promise<unknown> {
    if (this.#received.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve))
    return this.#received.shift()
  }
}

void test('a held lock is refused with the details of its owner, and is free after release', async (context) => {
  const wan = new Wan(context)
  const first = await wan.connect()
  assert.deepEqual(await first.send({ take: owner('first') }), { taken: true, from: null })
  const second = await wan.connect()
  const refused = { taken: false, sight: { state: 'held', holder: owner('first') } }
  assert.deepEqual(await second.send({ take: owner('second') }), refused)
  assert.deepEqual(await first.send({ release: true }), { released: true })
  assert.deepEqual(wan.locks.statuses(), {
    driver: { state: 'free', holder: null },
    watchdog: { state: 'free', holder: null },
  })
  const third = await wan.connect()
  assert.deepEqual(await third.send({ take: owner('third') }), { taken: true, from: null })
})

void test('the driver and watchdog locks are independent', async (context) => {
  const wan = new Wan(context)
  for (const name of ['driver', 'watchdog']) {
    const client = await wan.connect(`/locks/${name}`)
    assert.deepEqual(await client.send({ take: owner(name) }), { taken: true, from: null })
  }
})

void test('a lock ends with its connection, and the next owner learns of the previous one', async (context) => {
  const wan = new Wan(context)
  const dying = await wan.connect()
  await dying.send({ take: owner('dying') })
  dying.socket.destroy()
  await wan.waitForState('dead')
  const next = await wan.connect()
  assert.deepEqual(await next.send({ take: owner('next') }), { taken: true, from: owner('dying') })
})

void test('an owner can reconnect with its ID, and closing the old connection keeps the lock', async (context) => {
  const wan = new Wan(context)
  const first = await wan.connect()
  await first.send({ take: owner('first') })
  const again = await wan.connect()
  assert.deepEqual(await again.send({ take: owner('first') }), { taken: true, from: null })
  if (!first.socket.closed) await once(first.socket, 'close')
  assert.equal(wan.locks.status('driver').state, 'held')
})

void test('an owner that announces a disconnect keeps the lock only for the grace period', async (context) => {
  const wan = new Wan(context)
  const cut = await wan.connect()
  await cut.send({ take: owner('cut') })
  cut.socket.end('{"away":true}\n')
  await once(cut.socket, 'close')
  const away = { taken: false, sight: { state: 'away', holder: owner('cut') } }
  assert.deepEqual(await (await wan.connect()).send({ take: owner('other') }), away)
  assert.deepEqual(await (await wan.connect()).send({ take: owner('cut') }), { taken: true, from: null })
  const again = await wan.connect()
  await again.send({ take: owner('cut') })
  again.socket.end('{"away":true}\n')
  await once(again.socket, 'close')
  wan.nowMs += reconnectGraceMs
  assert.deepEqual(await (await wan.connect()).send({ take: owner('other') }), { taken: true, from: owner('cut') })
})

void test('after a restart, the lock is reserved for the previous owner', async (context) => {
  const wan = new Wan(context)
  await (await wan.connect()).send({ take: owner('former') })
  wan.nowMs = 1_000_000
  wan.restart()
  const other = await wan.connect()
  const away = { taken: false, sight: { state: 'away', holder: owner('former') } }
  assert.deepEqual(await other.send({ take: owner('other') }), away)
  wan.nowMs += reconnectGraceMs - 1
  assert.deepEqual(await (await wan.connect()).send({ take: owner('other') }), away)
  assert.deepEqual(await (await wan.connect()).send({ take: owner('former') }), { taken: true, from: null })
  wan.nowMs += reconnectGraceMs
  const refused = { taken: false, sight: { state: 'held', holder: owner('former') } }
  assert.deepEqual(await (await wan.connect()).send({ take: owner('other') }), refused)
})

void test('an owner that does not reconnect in time loses the lock to the next one', async (context) => {
  const wan = new Wan(context)
  await (await wan.connect()).send({ take: owner('former') })
  wan.restart()
  wan.nowMs += reconnectGraceMs
  assert.deepEqual(await (await wan.connect()).send({ take: owner('other') }), { taken: true, from: owner('former') })
  const refused = { taken: false, sight: { state: 'held', holder: owner('other') } }
  assert.deepEqual(await (await wan.connect()).send({ take: owner('former') }), refused)
})

void test('the free and dead states survive a restart', async (context) => {
  const wan = new Wan(context)
  const first = await wan.connect()
  await first.send({ take: owner('first') })
  await first.send({ release: true })
  wan.restart()
  assert.equal(wan.locks.status('driver').state, 'free')
  const dying = await wan.connect()
  await dying.send({ take: owner('dying') })
  dying.socket.destroy()
  await wan.waitForState('dead')
  wan.restart()
  assert.deepEqual(wan.locks.status('driver'), { state: 'dead', holder: owner('dying') })
})

void test('revoking the watchdog lock requires the ID of its owner, notifies it and frees the lock', async (context) => {
  const wan = new Wan(context)
  const watchdog = await wan.connect('/locks/watchdog')
  await watchdog.send({ take: owner('watchdog') })
  wan.locks.revokeWatchdog('another', 'a test')
  assert.equal(wan.locks.status('watchdog').state, 'held')
  wan.locks.revokeWatchdog(owner('watchdog').id, 'a test')
  assert.deepEqual(await watchdog.next(), { ended: 'a test' })
  assert.equal(wan.locks.status('watchdog').state, 'free')
  if (!watchdog.socket.closed) await once(watchdog.socket, 'close')
  assert.equal(wan.locks.status('watchdog').state, 'free')
})

void test('notes about healed faults survive a restart and are delivered once', (context) => {
  const wan = new Wan(context)
  wan.locks.noteHealed('one')
  wan.restart()
  wan.locks.noteHealed('two')
  assert.deepEqual(wan.locks.takeHealed(), ['one', 'two'])
  wan.restart()
  assert.deepEqual(wan.locks.takeHealed(), [])
})

void test('a wrong token, an unknown lock and a malformed request are rejected', async (context) => {
  const wan = new Wan(context)
  await assert.rejects(wan.connect('/locks/driver', 'other'), /answered 401/)
  await assert.rejects(wan.connect('/locks/world'), /answered 404/)
  const odd = await wan.connect()
  odd.socket.write('{"take":{"id":"x"}}\n')
  await once(odd.socket, 'close')
  assert.equal(wan.locks.status('driver').state, 'free')
})
