// The slow variations of test/integration/watchdog.test.ts.
import assert from 'node:assert/strict'
import { before, describe, test } from 'node:test'
import { openWorldOn } from '#world/docker/open-world.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import {
  at,
  docker,
  ledger,
  ledgerIsEmpty,
  name,
  setUpWatchdogWorld,
  startDrill,
  stateOf,
  watchdogPid,
} from '#test/rigs/watchdog-world.ts'

describe('the watchdog of a world', () => {
  setUpWatchdogWorld()
  before(() => firedrill('status', ...at()))

  test('is restarted by the next command after being killed', async () => {
    const killed = await watchdogPid()
    assert.ok(killed)
    process.kill(killed, 'SIGKILL')
    await eventually('the watchdog to exit', async () => (await watchdogPid()) === null)
    const { stderr } = await firedrill('status', ...at())
    assert.match(stderr, new RegExp(`watchdog of world ${name} \\(process ${killed}\\) was not running`))
    assert.notEqual(await watchdogPid(), null)
    assert.equal((await firedrill('status', ...at())).stderr, '')
  })

  test('survives SIGHUP', async () => {
    const pid = await watchdogPid()
    assert.ok(pid)
    process.kill(pid, 'SIGHUP')
    await firedrill('status', ...at())
    assert.equal(await watchdogPid(), pid)
  })

  test('leaves an unexpired manual fault active when a drill dies, and `heal` removes it by ID', async () => {
    await using other = await openWorldOn(docker, name)
    const drill = await startDrill(name, { kind: 'link-degrade', target: 'a -> b', delay: '90ms' })
    const { stderr, stdout } = await firedrill('fault', 'inject', 'container-kill', 'controller.b', ...at())
    assert.match(
      stderr,
      /is locked by "run a-drill" of user .*; that drill will report this fault and can no longer pass/,
    )
    const id = /^(manual\.[\w-]+):/.exec(stdout)?.[1] ?? ''
    const { stdout: shown } = await firedrill('status', ...at())
    assert.match(shown, new RegExp(`${id} +container-kill of controller\\.b +active for \\d+ s +\\d+ min left +manual`))
    assert.match(shown, /a-drill\.struck +link-degrade of a -> b +active for \d+ s +until it is healed +drill a-drill/)
    assert.match(shown, /link changes:\n.* a -> b/)
    drill.kill('SIGKILL')
    await eventually('only the fault of the drill to be healed', async () => (await ledger()).join() === id)
    assert.deepEqual(await other.wan.linkChanges(), [])
    assert.equal(await stateOf('controller'), 'exited')
    const healed = await firedrill('fault', 'heal', id, ...at())
    assert.match(healed.stdout, /healed: container-kill of controller\.b/)
    assert.deepEqual(await ledger(), [])
    assert.match((await firedrill('fault', 'heal', id, ...at())).stderr, /has no fault .*; active faults: none/)
  })

  test('restarts a dead WAN to heal the faults of a killed drill', async () => {
    const drill = await startDrill(name, { kind: 'container-kill', target: 'app.b' })
    const wan = (
      await docker.listContainers({ filters: { label: [`firedrill.world=${name}`, 'firedrill.service=wan'] } })
    )[0]
    assert.ok(wan)
    await docker.getContainer(wan.Id).kill()
    drill.kill('SIGKILL')
    await eventually('app.b', async () => (await stateOf('app').catch(() => null)) === 'running')
    await ledgerIsEmpty()
  })
})
