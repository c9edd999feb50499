// World locks with a real WAN: killed and suspended owners, WAN restarts and watchdog replacement. Also the creation
// lock of a world that has no WAN yet.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { after, before, describe, test } from 'node:test'
import { leaseDurationS, type LocksReply } from '#schema/world/locks.ts'
import { loadHostConfig } from '#util/config.ts'
import { lockWorld, type WorldLock } from '#world/locks/world-lock.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { acquireWanLock } from '#world/locks/wan-lock.ts'
import { createLockOwner } from '#world/locks/lock-owner.ts'
import { callLease, watchdogActivity, locateWan, readLocks } from '#world/locks/lock-state.ts'
import { acquireCreationLock, releaseCreationLock } from '#world/locks/creation-lock.ts'
import { runCli, Driver, localOrigin, spawnCli } from '#test/rigs/drivers.ts'
import { eventually, Rig } from '#test/rigs/rig.ts'
import { WanWorld } from '#test/rigs/wan-world.ts'

const docker = dockerOf(loadHostConfig())

describe('a world with a WAN', () => {
  let small: WanWorld
  const messages: string[] = []
  const drivers: Driver[] = []
  const currentLocks = async (): Promise<LocksReply> => {
    await using world = await openWorldOn(docker, small.name)
    return await readLocks(world)
  }
  const drive = async (options: Parameters<typeof Driver.start>[1] = {}): Promise<Driver> => {
    // Clean up after a failed test.
    for (const former of drivers) await former.kill()
    const driver = await Driver.start(small.name, options)
    drivers.push(driver)
    assert.equal(driver.lines.at(-1), 'driving')
    return driver
  }
  const lock = (): Promise<WorldLock> => {
    messages.length = 0
    return lockWorld({ docker, world: small.name, doing: 'a test', say: (line) => messages.push(line) })
  }
  const held = (driver: Driver): RegExp =>
    new RegExp(`locked by "run a-drill" of user .* process ${driver.child.pid} on host`)

  before(async () => {
    small = await WanWorld.start(['app.b'])
  })
  after(async () => {
    for (const driver of drivers) await driver.kill()
    await small[Symbol.asyncDispose]()
  })

  test('has one lock owner regardless of TMPDIR; kill -9 frees the lock, and the takeover is reported', async () => {
    const driver = await drive({ origin: { ...localOrigin, temporaryFolder: '/var/tmp' } })
    await assert.rejects(lock(), held(driver))
    await driver.kill()
    await eventually('the owner to be marked as dead', async () => (await currentLocks()).driver.state === 'dead')
    await using _mine = await lock()
    assert.match(
      messages.join(),
      new RegExp(`took over .* "run a-drill" .* process ${driver.child.pid} .*which has died`),
    )
    await _mine.release()
    assert.equal((await currentLocks()).driver.state, 'free')
  })

  test('stays locked while the owner is suspended and across a WAN restart', async () => {
    const driver = await drive()
    driver.child.kill('SIGSTOP')
    await assert.rejects(lock(), held(driver))
    driver.child.kill('SIGCONT')
    await small.restartWan()
    await assert.rejects(lock(), held(driver))
    assert.equal((await currentLocks()).driver.state, 'held')
    assert.doesNotMatch(driver.words, /lost/)
    await driver.kill()
  })

  test('keeps the lease of a remote owner while the WAN is paused', async () => {
    const holder = { ...createLockOwner('run'), machine: 'another machine' }
    const attempt = await acquireWanLock({
      world: small.name,
      name: 'driver',
      holder,
      locate: locateWan(docker, small.name),
    })
    assert.ok(attempt.taken)
    attempt.hold.close()
    await small.whileWanIsSilent(() => new Promise((resolve) => setTimeout(resolve, (leaseDurationS + 1) * 1000)))
    assert.equal((await currentLocks()).driver.state, 'held')
    await eventually('the lease to expire', async () => (await currentLocks()).driver.state === 'dead')
  })

  test('stays locked by an owner that is suspended during a WAN restart, which reports a later takeover', async () => {
    const driver = await drive()
    driver.child.kill('SIGSTOP')
    await small.restartWan()
    await assert.rejects(lock(), held(driver))
    await using world = await openWorldOn(docker, small.name)
    await callLease(world.gateway, 'driver', 'release', { id: (await currentLocks()).driver.holder?.id })
    await using mine = await lock()
    driver.child.kill('SIGCONT')
    await eventually('the lost lock to be reported', async () =>
      /lost: world .* taken over by "a test" of user/.test(driver.words),
    )
    assert.equal(mine.lost.aborted, false)
    await driver.kill()
  })

  test('stays locked by a live owner while the WAN is dead', async () => {
    const driver = await drive()
    await small.killWan()
    await assert.rejects(lock(), held(driver))
    await driver.kill()
    await using mine = await lock()
    assert.equal(mine.isHeld, false)
    await mine.claim()
    await small.startWan()
    await mine.attach()
    assert.match(messages.join(), /took over world .* "run a-drill"/)
    assert.equal(mine.isHeld, true)
  })

  test('can be locked if the WAN died while the watchdog owned the lock', async () => {
    const attempt = await acquireWanLock({
      world: small.name,
      name: 'driver',
      holder: createLockOwner(watchdogActivity),
      locate: locateWan(docker, small.name),
    })
    assert.ok(attempt.taken)
    await using _watchdogLock = attempt.hold
    await small.killWan()
    await using mine = await lock()
    await mine.claim()
    await small.startWan()
  })

  test('has one watchdog, which exits when one with different code replaces it', async () => {
    const former = spawnCli(localOrigin, ['src/cli/watchdog-process.ts', small.name, 'watchdog with other code'])
    let output = ''
    former.stdout?.on('data', (chunk: Buffer) => (output += chunk.toString()))
    const ended = once(former, 'exit')
    await eventually('a watchdog', async () => (await currentLocks()).watchdog.holder?.pid === former.pid)
    const second = spawnCli(localOrigin, ['src/cli/watchdog-process.ts', small.name, 'watchdog with other code'])
    assert.deepEqual(await once(second, 'exit'), [0, null])
    const at = ['--world', small.name]
    assert.match((await runCli(localOrigin, 'status', ...at)).words, new RegExp(`watchdog: process ${former.pid} `))
    assert.equal((await currentLocks()).watchdog.holder?.pid, former.pid)
    const { exitCode, words: injectOutput } = await runCli(
      localOrigin,
      'fault',
      'inject',
      'container-kill',
      'app.b',
      '--for',
      '9s',
      ...at,
    )
    assert.equal(exitCode, 0, injectOutput)
    assert.deepEqual(await ended, [0, null])
    assert.match(output, /ended: stop requested by "fault inject" of user/)
    const { watchdog } = await currentLocks()
    assert.match(watchdog.holder?.doing ?? '', /^watchdog at .*, code [0-9a-f]{12}$/)
    assert.equal((await runCli(localOrigin, 'down', ...at)).exitCode, 0)
  })
})

describe('a world without a WAN', () => {
  let rig: Rig
  before(async () => {
    rig = await Rig.open('maker')
  })
  after(() => rig[Symbol.asyncDispose]())

  test('grants the creation lock to exactly one of several contenders', async () => {
    const wanted = Array.from({ length: 6 }, (_, index) => createLockOwner(`up ${index}`))
    const attempts = await Promise.all(wanted.map((self) => acquireCreationLock(docker, rig.name, self)))
    const [winner, ...more] = attempts.filter((attempt) => attempt.taken)
    assert.ok(winner)
    assert.equal(more.length, 0)
    for (const attempt of attempts) if (!attempt.taken) assert.equal(attempt.holder.id, winner.maker.holder.id)
    await releaseCreationLock(docker, winner.maker)
    const again = await acquireCreationLock(docker, rig.name, createLockOwner('up'))
    assert.ok(again.taken)
    assert.equal(again.from, null)
    await releaseCreationLock(docker, again.maker)
  })

  test('is taken over from a dead creator, but not from a suspended one', async () => {
    const driver = await Driver.start(rig.name, { how: 'claim' })
    assert.equal(driver.words, 'driving')
    driver.child.kill('SIGSTOP')
    const { exitCode, words } = await runCli(localOrigin, 'down', '--world', rig.name)
    assert.equal(exitCode, 3)
    assert.match(words, new RegExp(`locked by "run a-drill" of user .* process ${driver.child.pid} on host`))
    await driver.kill()
    const gone = await runCli(localOrigin, 'down', '--world', rig.name)
    assert.equal(gone.exitCode, 0, gone.words)
    assert.match(gone.words, /took over world .* which has died/)
  })
})
