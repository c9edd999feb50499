// Tests the watchdog process and the commands that start it.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { b } from '#test/fixtures/layouts.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { readLocks } from '#world/locks/lock-state.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import {
  at,
  docker,
  ledgerIsEmpty,
  name,
  replaceWorld,
  setUpWatchdogWorld,
  startDrill,
  stateOf,
  watchdogPid,
} from '#test/rigs/watchdog-world.ts'

describe('the watchdog of a world', () => {
  setUpWatchdogWorld()

  test('is started in the background by the first command', async () => {
    const { exitCode, stdout, stderr } = await firedrill('status', ...at())
    assert.equal(exitCode, 1, `this world lacks most of its containers: ${stderr}`)
    assert.match(stderr, /had no watchdog; started one/)
    assert.match(stdout, /no active faults\nwatchdog/)
    assert.match(stdout, new RegExp(`watchdog: process ${await watchdogPid()} of user .* since`))
    assert.equal((await firedrill('status', ...at())).stderr, '')
  })

  test('heals a manual fault when it expires, and the next command reports that once', async () => {
    const argv = ['container-kill', 'app.b', '--for', '4s']
    const { exitCode, stdout, stderr } = await firedrill('fault', 'inject', ...argv, ...at())
    assert.equal(exitCode, 0, stderr)
    assert.match(
      stdout,
      /^manual\.container-kill-\w+: container-kill of app\.b\n.*no container is running\n.*the watchdog ends it\n/,
    )
    await ledgerIsEmpty()
    assert.equal(await stateOf('app'), 'running')
    const notice = new RegExp(
      `the watchdog of world ${name} has healed: container-kill of app\\.b \\(manual\\).*it expired`,
    )
    await eventually('the notice', async () => notice.test((await firedrill('status', ...at())).stderr))
    assert.equal((await firedrill('status', ...at())).stderr, '')
  })

  test('heals everything that a killed drill left, without waiting for expiry', async () => {
    const drill = await startDrill(name, { kind: 'container-kill', target: 'app.b' })
    await using world = await openWorldOn(docker, name)
    await world.kill([{ site: b, service: 'controller' }])
    drill.kill('SIGKILL')
    await ledgerIsEmpty()
    await eventually('controller.b', async () => (await stateOf('controller')) === 'running')
    assert.equal(await stateOf('app'), 'running')
  })

  test('heals an expired fault of a suspended drill that still owns the lock', async () => {
    const drill = await startDrill(name, { kind: 'container-kill', target: 'app.b', for: '3s' })
    drill.kill('SIGSTOP')
    await ledgerIsEmpty()
    assert.equal(await stateOf('app'), 'running')
    await using opened = await openWorldOn(docker, name)
    const { state, holder } = (await readLocks(opened)).driver
    assert.deepEqual([state, holder?.pid], ['held', drill.pid])
    drill.kill('SIGKILL')
  })

  test('exits on `down`, and automatically when its world is removed', async () => {
    const pid = await watchdogPid()
    assert.ok(pid)
    assert.equal((await firedrill('down', ...at())).exitCode, 0)
    assert.equal(isAlive(pid), false)
    const small = await replaceWorld()
    await firedrill('status', ...at())
    const orphan = await watchdogPid()
    assert.ok(orphan)
    await small[Symbol.asyncDispose]()
    await eventually('the watchdog to exit', async () => !isAlive(orphan))
  })
})
