// Tests the watchdog process and the commands that start it, in a minimal world of a WAN and two hosts.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { after, afterEach, before, describe, test } from 'node:test'
import { b } from '#test/fixtures/layouts.ts'
import { loadHostConfig } from '#util/config.ts'
import { checkout } from '#world/host/checkout.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { readLocks } from '#world/locks/lock-state.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { firedrill } from '../rigs/firedrill.ts'
import { eventually } from '../rigs/rig.ts'
import { WanWorld } from '../rigs/wan-world.ts'

const docker = dockerOf(loadHostConfig())

/** Script of a fake drill that locks the world, injects a fault and waits. */
const drill = (world: string, fault: object): string => `
import '#cli/stacks.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { injectFault } from '#chaos/inject.ts'
import { openWorld } from '#test/rigs/open-world.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
const world = await openWorld('${world}')
await lockWorld({ docker: world.docker, world: '${world}', doing: 'run a-drill', purpose: 'drill', say: () => {} })
await injectFault(world, 'a-drill', parseFault(${JSON.stringify({ id: 'struck', ...fault })}))
console.log('injected')
setInterval(() => {}, 1000)
`
const drills: ChildProcess[] = []

async function startDrill(world: string, fault: object): Promise<ChildProcess> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', drill(world, fault)], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  drills.push(child)
  const began = once(createInterface({ input: child.stdout }), 'line')
  const ended = once(child, 'exit').then(() => {
    throw new Error('the drill exited before injecting its fault; see its output above')
  })
  await Promise.race([began, ended])
  ended.catch(() => {})
  return child
}

describe('the watchdog of a world', () => {
  let small: WanWorld
  let name: string
  const at = (): readonly string[] => ['--world', name]
  const watchdogPid = async (): Promise<number | null> => {
    await using world = await openWorldOn(docker, name)
    const { state, holder } = (await readLocks(world)).watchdog
    return state === 'held' ? holder.pid : null
  }
  const stateOf = async (service: string): Promise<string | undefined> => {
    await using world = await openWorldOn(docker, name)
    return (await world.containers()).find((each) => each.service === service)?.state
  }
  const ledger = async (): Promise<readonly string[]> => {
    await using world = await openWorldOn(docker, name)
    return (await world.wan.readLedger()).map((each) => each.id)
  }
  const ledgerIsEmpty = () => eventually('an empty ledger', async () => (await ledger()).length === 0)

  before(async () => {
    small = await WanWorld.start(['app.b', 'controller.b'])
    name = small.name
  })
  // A drill left over from a failed test would keep the world locked.
  afterEach(() => {
    for (const drill of drills.splice(0)) drill.kill('SIGKILL')
  })
  after(() => small[Symbol.asyncDispose]())

  test('is started in the background by the first command', async () => {
    const { exitCode, stdout, stderr } = await firedrill('status', ...at())
    assert.equal(exitCode, 1, `this world lacks most of its containers: ${stderr}`)
    assert.match(stderr, /had no watchdog; started one/)
    assert.match(stdout, /no active faults\nwatchdog/)
    assert.match(stdout, new RegExp(`watchdog: process ${await watchdogPid()} of user .* since`))
    assert.equal((await firedrill('status', ...at())).stderr, '')
  })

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

  test('exits on `down`, and automatically when its world is removed', async () => {
    const pid = await watchdogPid()
    assert.ok(pid)
    assert.equal((await firedrill('down', ...at())).exitCode, 0)
    assert.equal(isAlive(pid), false)
    await small[Symbol.asyncDispose]()
    small = await WanWorld.start([])
    name = small.name
    await firedrill('status', ...at())
    const orphan = await watchdogPid()
    assert.ok(orphan)
    await small[Symbol.asyncDispose]()
    await eventually('the watchdog to exit', async () => !isAlive(orphan))
  })
})
