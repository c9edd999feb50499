// The lock client against the WAN's lease routes: exclusion, release, expiry and WAN restarts.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { healedReply, leaseDurationS, leasesReply, type LockName, type LockOwner } from '#schema/world/locks.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { createControlListener } from '#util/control-listener.ts'
import { DockerGateway } from '#world/docker/docker-gateway.ts'
import { createLockOwner } from '#world/locks/lock-owner.ts'
import { callLease, readLocks } from '#world/locks/lock-state.ts'
import { acquireWanLock } from '#world/locks/wan-lock.ts'
import { addLockRoutes } from './locks.ts'

const remote = (doing = 'run'): LockOwner => ({ ...createLockOwner(doing), machine: 'another machine' })
const timeoutMs = 30_000

async function listen(file: string) {
  const server = createControlListener('token')
  addLockRoutes(server, file)
  const { port } = new URL(await server.listen({ host: '127.0.0.1', port: 0 }))
  const gateway = new DockerGateway({ host: '127.0.0.1', port: Number(port), token: 'token', controlToken: '' })
  return { server, gateway }
}

/** Leases age only through `age`. */
async function startWan(context: TestContext) {
  mockTimers(context.mock, { apis: ['setInterval'] })
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-locks-'))
  const file = join(folder, 'locks.json')
  const wan = {
    ...(await listen(file)),
    id: 'first',
    age: (seconds: number) => context.mock.timers.tick(seconds * 1000),
    state: async () => (await readLocks({ gateway: wan.gateway })).driver.state,
    async stop(): Promise<void> {
      wan.gateway.close()
      await wan.server.close()
    },
    async restart(): Promise<void> {
      await wan.stop()
      Object.assign(wan, await listen(file))
    },
  }
  const locate = async () => ({ id: wan.id, address: wan.gateway.address })
  const attempt = (holder: LockOwner, name: LockName = 'driver') => acquireWanLock({ world: 'w', name, holder, locate })
  async function take(holder: LockOwner, name?: LockName) {
    const result = await attempt(holder, name)
    assert.ok(result.taken)
    context.after(() => result.hold.close())
    return result
  }
  context.after(async () => {
    await wan.stop()
    rmSync(folder, { recursive: true })
  })
  return { wan, attempt, take }
}

void test('a held lock is refused with its owner, and stays free after a release and a restart', async (context) => {
  const { wan, attempt, take } = await startWan(context)
  const holder = remote()
  const { hold } = await take(holder)
  assert.deepEqual(await attempt(remote()), { taken: false, holder })
  await take(remote(), 'watchdog')
  await callLease(wan.gateway, 'driver', 'release', { id: 'another' })
  assert.equal(await wan.state(), 'held')
  await hold.release()
  assert.equal(hold.lost.aborted, false)
  await wan.restart()
  assert.equal((await take(remote())).from, null)
})

void test('an expired lease goes to exactly one contender, which learns of the previous owner', async (context) => {
  const { wan, attempt, take } = await startWan(context)
  const holder = remote()
  ;(await take(holder)).hold.close()
  wan.age(leaseDurationS - 1)
  assert.equal(await wan.state(), 'held')
  wan.age(1)
  assert.equal(await wan.state(), 'dead')
  const winners = (await Promise.all([1, 2, 3, 4].map(() => attempt(remote())))).filter((result) => result.taken)
  for (const { hold } of winners) hold.close()
  assert.deepEqual(
    winners.map(({ from }) => from),
    [holder],
  )
})

void test('a renewal defeats a takeover that has already seen the expiry', async (context) => {
  const { wan, take } = await startWan(context)
  const holder = remote()
  const { hold } = await take(holder)
  wan.age(leaseDurationS)
  const { driver } = await wan.gateway.wan({ method: 'GET', path: '/locks', reply: leasesReply, timeoutMs })
  await hold.update()
  const { lease } = await callLease(wan.gateway, 'driver', 'acquire', { holder: remote(), replaces: driver })
  assert.deepEqual([lease?.holder, lease?.ageS], [holder, 0])
})

void test('an owner learns of a takeover without being asked', { timeout: timeoutMs }, async (context) => {
  const { wan, take } = await startWan(context)
  const holder = remote()
  const { hold } = await take(holder)
  const lost = new Promise((resolve) => hold.lost.addEventListener('abort', resolve))
  await callLease(wan.gateway, 'driver', 'release', { id: holder.id })
  await take(remote('heal'))
  await lost
  assert.match(String(hold.lost.reason), /world w was taken over by /)
  await hold.release()
  assert.equal(await wan.state(), 'held')
})

void test('a local owner that cannot renew keeps its lock, and a reader renews it', async (context) => {
  const { wan, attempt, take } = await startWan(context)
  const holder = createLockOwner('run')
  ;(await take(holder)).hold.close()
  wan.age(10 * leaseDurationS)
  assert.deepEqual(await attempt(remote()), { taken: false, holder })
  assert.equal(await wan.state(), 'held')
  const { driver } = await wan.gateway.wan({ method: 'GET', path: '/locks', reply: leasesReply, timeoutMs })
  assert.equal(driver?.ageS, 0)
})

void test('a local owner that has exited loses its lock at once, even after a restart', async (context) => {
  const { wan, take } = await startWan(context)
  const holder = { ...createLockOwner('run'), pid: spawnSync('true').pid }
  ;(await take(holder)).hold.close()
  await wan.restart()
  assert.deepEqual((await take(remote())).from, holder)
})

void test('a lease whose live owner missed the response expires', async (context) => {
  const { wan } = await startWan(context)
  await callLease(wan.gateway, 'driver', 'acquire', { holder: createLockOwner('run'), replaces: null })
  wan.age(leaseDurationS)
  assert.equal(await wan.state(), 'dead')
})

void test('a lease survives a restart, and a release during an outage is delivered later', async (context) => {
  const { wan, take } = await startWan(context)
  const { hold } = await take(remote())
  await wan.stop()
  await hold.update()
  wan.age(leaseDurationS)
  await wan.restart()
  assert.equal(await wan.state(), 'held')
  wan.age(leaseDurationS)
  await hold.update()
  assert.deepEqual([await wan.state(), hold.lost.aborted], ['held', false])
  await wan.stop()
  await hold.release()
  await wan.restart()
  await hold.update()
  assert.equal(await wan.state(), 'free')
})

void test('a lock is lost with its WAN, unless the owner expects that', async (context) => {
  const { wan, take } = await startWan(context)
  const [driver, watchdog] = [(await take(remote())).hold, (await take(remote(), 'watchdog')).hold]
  driver.expectRemoval()
  await wan.stop()
  wan.id = 'second'
  for (const lock of [driver, watchdog, driver, watchdog]) await lock.update()
  assert.equal(driver.lost.aborted, false)
  assert.match(String(watchdog.lost.reason), /world w was recreated by another command/)
})

void test('a revoked owner receives the reason', async (context) => {
  const { wan, take } = await startWan(context)
  const holder = remote()
  const { hold } = await take(holder, 'watchdog')
  await callLease(wan.gateway, 'watchdog', 'release', { id: holder.id, reason: 'stopped by a test' })
  await hold.update()
  assert.match(String(hold.lost.reason), /stopped by a test/)
  assert.equal((await readLocks(wan)).watchdog.state, 'free')
})

void test('notes about healed faults survive a restart and are delivered once', async (context) => {
  const { wan } = await startWan(context)
  const post = (path: string, body = {}) =>
    wan.gateway.wan({ method: 'POST', path, body, reply: healedReply, timeoutMs })
  await post('/healed', { sentence: 'one' })
  await wan.restart()
  await post('/healed', { sentence: 'two' })
  assert.deepEqual(await post('/healed/taken'), { sentences: ['one', 'two'] })
  await wan.restart()
  assert.deepEqual(await post('/healed/taken'), { sentences: [] })
})

void test('a wrong token, an unknown lock and a malformed request are rejected', async (context) => {
  const { wan } = await startWan(context)
  for (const [name, token, holder, status] of [
    ['driver', 'other', remote(), 401],
    ['world', 'token', remote(), 400],
    ['driver', 'token', { id: 'x' }, 400],
  ] as const) {
    const request = { headers: { authorization: `Bearer ${token}` }, payload: { holder, replaces: null } }
    const response = await wan.server.inject({ method: 'POST', url: `/locks/${name}/acquire`, ...request })
    assert.equal(response.statusCode, status)
  }
  assert.equal(await wan.state(), 'free')
})
