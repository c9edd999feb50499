// Tests the replication proxy over real sockets, with a fake source.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { b } from '#test/fixtures/layouts.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { encodeQuery } from './core/replication-framing.ts'
import { ReplicationLink } from './replication-link.ts'
import { replicationStartup } from './settings.ts'

const account = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 }
const source = { epoch: 7, primary: b, applicationName: 'c-7' } as const
const startup = Buffer.from([0, 0, 0, 9, 0, 3, 0, 0, 0])
const identify = Buffer.from(encodeQuery('IDENTIFY_SYSTEM'))
const start = Buffer.from(encodeQuery('START_REPLICATION 0/300000 TIMELINE 2'))
const welcome = Buffer.from('R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I')
const identified = Buffer.from('T\0\0\0\x04Z\0\0\0\x05I')
const copying = Buffer.from('W\0\0\0\x04d\0\0\0\x07wal')

class Rig implements AsyncDisposable {
  readonly folder: string
  readonly link: ReplicationLink
  readonly events: string[]
  readonly #server: Server
  readonly #sockets: Socket[] = []

  private constructor(folder: string, server: Server, link: ReplicationLink, events: string[]) {
    this.folder = folder
    this.link = link
    this.events = events
    this.#server = server
  }

  /** @param responseTimeoutMs see `ReplicationLink.listen` */
  static async open(isPipelined = true, responseTimeoutMs?: number): Promise<Rig> {
    const folder = await mkdtemp(join(tmpdir(), 'firedrill-link-'))
    const server = createServer()
    server.listen(`${folder}/source`)
    await once(server, 'listening')
    const events: string[] = []
    const link = await ReplicationLink.listen(
      `${folder}/link`,
      5432,
      account,
      { add: (kind) => events.push(kind) },
      isPipelined,
      () => connect(`${folder}/source`),
      responseTimeoutMs,
    )
    return new Rig(folder, server, link, events)
  }

  /** Both ends of the next connection. */
  async connect(): Promise<{ walreceiver: Socket; walsender: Socket }> {
    const [walsender, walreceiver] = await this.accepts(() => this.walreceiver())
    return { walreceiver, walsender }
  }

  /** The source's end of the connection that `open` creates. */
  async accepts<Opened>(open: () => Opened): Promise<[Socket, Opened]> {
    const accepted = once(this.#server, 'connection') as Promise<[Socket]>
    const opened = open()
    const [walsender] = await accepted
    this.#sockets.push(walsender)
    return [walsender, opened]
  }

  walreceiver(): Socket {
    const socket = connect(`${this.folder}/link/.s.PGSQL.5432`)
    this.#sockets.push(socket)
    return socket
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.link.close()
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
    await rm(this.folder, { recursive: true })
  }
}

/** Reads exactly `expected`. */
async function reads(socket: Socket, expected: Buffer): Promise<void> {
  const chunks: Buffer[] = []
  for (let left = expected.length; left > 0;) {
    const chunk = socket.read() as Buffer | null
    if (chunk === null) await once(socket, 'readable')
    else {
      chunks.push(chunk)
      left -= chunk.length
    }
  }
  assert.ok(
    Buffer.concat(chunks).equals(expected),
    `expected ${String(expected)}, but read ${String(Buffer.concat(chunks))}`,
  )
}

/** Writes `bytes` in chunks, then ends. Returns the number of bytes accepted before backpressure stops the writes. */
async function offers(socket: Socket, bytes: Buffer): Promise<number> {
  let taken = 0
  const next = (): void => {
    const chunk = bytes.subarray(taken, taken + 65_536)
    if (chunk.length === 0) socket.end()
    else
      socket.write(chunk, () => {
        taken += chunk.length
        next()
      })
  }
  next()
  // Everything runs in this process, so any possible progress happens within a few event loop iterations.
  for (let idleTurns = 0, before = 0; idleTurns < 100; idleTurns += 1) {
    await new Promise((resolve) => setImmediate(resolve))
    if (taken > before) idleTurns = 0
    before = taken
  }
  return taken
}

async function closes(socket: Socket): Promise<void> {
  // A broken pipe also counts as closed.
  socket.on('error', () => undefined)
  socket.resume()
  if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve))
}

/** Sends the startup packet. The source responds to all predicted requests, but only the first response is forwarded. */
async function begins({ walreceiver, walsender }: { walreceiver: Socket; walsender: Socket }): Promise<void> {
  walreceiver.write(startup)
  await reads(walsender, Buffer.concat([startup, identify, start]))
  walsender.write(Buffer.concat([welcome, identified, copying]))
  await reads(walreceiver, welcome)
}

void test('requests are sent early, and each response is buffered until the walreceiver requests it', async () => {
  await using rig = await Rig.open()
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  const { walreceiver, walsender } = await rig.connect()
  await begins({ walreceiver, walsender })
  walreceiver.write(identify)
  await reads(walreceiver, identified)
  assert.deepEqual(rig.events, [])
  walreceiver.write(start)
  await reads(walreceiver, copying)
  assert.deepEqual(rig.events, ['agent-anticipated'])
  const reply = Buffer.from('d\0\0\0\x06rr')
  walreceiver.write(reply)
  await reads(walsender, reply)
})

void test('without pipelining, the link only forwards requests', async () => {
  await using rig = await Rig.open(false)
  rig.link.openAhead([b])
  rig.link.prepare(source)
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  const { walreceiver, walsender } = await rig.connect()
  for (const [request, response] of [
    [startup, welcome],
    [identify, identified],
    [start, copying],
  ] as const) {
    walreceiver.write(request)
    await reads(walsender, request)
    assert.equal(walsender.readableLength, 0)
    walsender.write(response)
    await reads(walreceiver, response)
  }
  assert.deepEqual(rig.events, [])
})

void test('a stream rejection is reported until data arrives or the source changes', async () => {
  await using rig = await Rig.open()
  const removed = Buffer.from('W\0\0\0\x04E\0\0\0\x13SERROR\0C58P01\0\0')
  const answers = async (response: Buffer): Promise<void> => {
    const { walreceiver, walsender } = await rig.connect()
    const request = Buffer.concat([startup, identify, start])
    walreceiver.write(request)
    await reads(walsender, request)
    const answered = Buffer.concat([welcome, identified, response])
    walsender.end(answered)
    await reads(walreceiver, answered)
    await Promise.all([closes(walreceiver), closes(walsender)])
  }
  rig.link.setSource(source, null)
  await answers(Buffer.alloc(0))
  const first = rig.link.rejection
  assert.equal(first?.isRemoved, false)
  await answers(removed)
  assert.deepEqual(rig.link.rejection, { ...first, isRemoved: true })
  await answers(copying)
  assert.equal(rig.link.rejection, null)
  await answers(removed)
  assert.notEqual(rig.link.rejection, null)
  const { walreceiver } = await rig.connect()
  rig.link.setSource({ ...source, epoch: 8 }, null)
  await closes(walreceiver)
  assert.equal(rig.link.rejection, null)
})

void test('the response timeout grows with each attempt until a slow source responds', async () => {
  await using rig = await Rig.open(false, 20)
  rig.link.setSource(source, null)
  const answerAfterMs = 200
  for (let attempt = 1; ; attempt += 1) {
    assert.ok(attempt <= 10, 'the timeout never grew long enough')
    const { walreceiver, walsender } = await rig.connect()
    // The link may close this socket just before the answer is written.
    walsender.on('error', () => {})
    walreceiver.write(startup)
    const timer = setTimeout(() => walsender.write(welcome), answerAfterMs)
    const [chunk] = (await Promise.race([once(walreceiver, 'data'), once(walreceiver, 'close')])) as [Buffer | boolean]
    clearTimeout(timer)
    if (Buffer.isBuffer(chunk)) break
  }
})

void test('a misprediction closes the connection and disables pipelining for the next one', async () => {
  await using rig = await Rig.open()
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  const first = await rig.connect()
  await begins(first)
  first.walreceiver.write(encodeQuery('TIMELINE_HISTORY 2'))
  await Promise.all([closes(first.walreceiver), closes(first.walsender)])
  assert.deepEqual(rig.events, ['agent-anticipated-wrongly'])

  const second = await rig.connect()
  second.walreceiver.write(startup)
  await reads(second.walsender, startup)
  second.walsender.write(welcome)
  await reads(second.walreceiver, welcome)
  second.walreceiver.write(identify)
  await reads(second.walsender, identify)
})

void test('a disconnect after predicted requests disables pipelining for the next connection', async () => {
  await using rig = await Rig.open()
  rig.link.setSource(source, null)
  const first = await rig.connect()
  first.walreceiver.write(startup)
  await reads(first.walsender, Buffer.concat([startup, identify]))
  first.walsender.destroy()
  await closes(first.walreceiver)
  const second = await rig.connect()
  second.walreceiver.write(startup)
  await reads(second.walsender, startup)
})

void test('a cut closes both sides immediately and rejects new connections', async () => {
  await using rig = await Rig.open()
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  const { walreceiver, walsender } = await rig.connect()
  await begins({ walreceiver, walsender })
  const closed = Promise.all([closes(walreceiver), closes(walsender)])
  rig.link.cut()
  // The response to this request is already buffered.
  walreceiver.write(identify)
  await closed
  assert.equal(walreceiver.bytesRead, welcome.length)
  await closes(rig.walreceiver())
  assert.deepEqual(rig.events, [])
})

void test('a pre-opened connection is used for its source, or closed if it stays unused', async (test) => {
  mockTimers(test.mock, { apis: ['setTimeout'] })
  await using rig = await Rig.open()
  const [walsender] = await rig.accepts(() => rig.link.openAhead([b]))
  rig.link.setSource(source, null)
  const request = Buffer.concat([startup, identify])
  rig.walreceiver().write(startup)
  await reads(walsender, request)
  const [unused] = await rig.accepts(() => rig.link.openAhead([b]))
  test.mock.timers.tick(3000)
  await closes(unused)
})

void test('the handshake completes before the walreceiver connects', async () => {
  await using rig = await Rig.open()
  const hello = Buffer.from(replicationStartup(source))
  const [walsender] = await rig.accepts(() => rig.link.prepare(source))
  await reads(walsender, Buffer.concat([hello, identify]))
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  await reads(walsender, start)
  walsender.write(Buffer.concat([welcome, identified, copying]))
  const walreceiver = rig.walreceiver()
  for (const [request, response] of [
    [hello, welcome],
    [identify, identified],
    [start, copying],
  ] as const) {
    assert.equal(walreceiver.read(), null)
    walreceiver.write(request)
    await reads(walreceiver, response)
  }
  assert.deepEqual(rig.events, ['agent-anticipated'])
})

void test('a prepared connection that starts before the fork continues to the announced timeline', async () => {
  await using rig = await Rig.open()
  const hello = Buffer.from(replicationStartup(source))
  const [walsender] = await rig.accepts(() => rig.link.prepare(source))
  rig.link.learn({ epoch: 7, primary: b, timeline: 3, text: '1\t0/100000\tone\n2\t0/480000\ttwo\n' })
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  await reads(walsender, Buffer.concat([hello, identify, start]))
  walsender.write(Buffer.concat([welcome, identified, copying]))
  const walreceiver = rig.walreceiver()
  walreceiver.write(Buffer.concat([hello, identify, start]))
  await reads(walreceiver, Buffer.concat([welcome, identified, copying]))
  const done = Buffer.from('c\0\0\0\x04')
  walsender.write(done)
  await reads(walreceiver, done)
  await reads(walsender, Buffer.concat([done, identify, encodeQuery('START_REPLICATION 0/400000 TIMELINE 3')]))
})

void test('a walreceiver with a mispredicted startup packet is disconnected', async () => {
  await using rig = await Rig.open()
  const [walsender] = await rig.accepts(() => rig.link.prepare(source))
  rig.link.setSource(source, null)
  walsender.write(welcome)
  const walreceiver = rig.walreceiver()
  walreceiver.write(startup)
  await Promise.all([closes(walreceiver), closes(walsender)])
  assert.equal(walreceiver.bytesRead, 0)
  assert.deepEqual(rig.events, ['agent-anticipated-wrongly'])
})

void test('a prepared connection is closed by a cut or a timeout', async (test) => {
  mockTimers(test.mock, { apis: ['setTimeout'] })
  await using rig = await Rig.open()
  const [first] = await rig.accepts(() => rig.link.prepare(source))
  rig.link.cut()
  await closes(first)
  const [second] = await rig.accepts(() => rig.link.prepare(source))
  test.mock.timers.tick(3000)
  await closes(second)
})

void test('closing either side closes the other', async () => {
  await using rig = await Rig.open()
  rig.link.setSource(source, null)
  const first = await rig.connect()
  first.walreceiver.end(startup)
  await closes(first.walsender)
  const second = await rig.connect()
  second.walsender.end()
  await closes(second.walreceiver)
})

void test('a slow walreceiver applies backpressure and still receives all data', async () => {
  await using rig = await Rig.open()
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  const { walreceiver, walsender } = await rig.connect()
  walreceiver.write(Buffer.concat([startup, identify, start]))
  await reads(walsender, Buffer.concat([startup, identify, start]))
  walsender.write(Buffer.concat([welcome, identified, copying]))
  await reads(walreceiver, Buffer.concat([welcome, identified, copying]))
  const wal = Buffer.alloc(4_000_000, '.')
  wal.write('d')
  wal.writeUInt32BE(wal.length - 1, 1)
  walreceiver.pause()
  const taken = await offers(walsender, wal)
  assert.ok(taken < 2_000_000, `the link took ${taken} bytes for a walreceiver that reads none`)
  await reads(walreceiver, wal)
})

void test('prefetched WAL is buffered up to a limit', async () => {
  await using rig = await Rig.open()
  rig.link.setSource(source, { lsn: '0/300000', timeline: 2 })
  const { walreceiver, walsender } = await rig.connect()
  walreceiver.write(startup)
  await reads(walsender, Buffer.concat([startup, identify, start]))
  const wal = Buffer.alloc(6_000_000, '.')
  wal.write('d')
  wal.writeUInt32BE(wal.length - 1, 1)
  const taken = await offers(walsender, Buffer.concat([welcome, identified, copying, wal]))
  assert.ok(taken > 2_000_000 && taken < 4_000_000, `the link took ${taken} bytes, expected about 2 MiB`)
  walreceiver.write(Buffer.concat([identify, start]))
  await reads(walreceiver, Buffer.concat([welcome, identified, copying, wal]))
})

void test('an unusable socket directory gives a one-line error', async () => {
  await using rig = await Rig.open()
  await writeFile(`${rig.folder}/file`, '')
  await assert.rejects(
    ReplicationLink.listen(`${rig.folder}/file`, 5432, account, { add: () => undefined }, true),
    /cannot listen on .*\/file\/\.s\.PGSQL\.5432 for the walreceiver: .*; make .* writable/,
  )
})
