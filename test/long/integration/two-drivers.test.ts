// Two processes compete for one world from different temporary folders, checkouts or users. The second must be refused
// with the identity of the first, and must not heal its faults.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chmodSync, chownSync, cpSync, mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadHostConfig } from '#util/config.ts'
import { checkout } from '#world/host/checkout.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { readLocks } from '#world/locks/lock-state.ts'
import { Driver, localOrigin, type Origin, runCli } from '#test/rigs/drivers.ts'
import { eventually } from '#test/rigs/rig.ts'
import { WanWorld } from '#test/rigs/wan-world.ts'

const docker = dockerOf(loadHostConfig())
const nobody = 65_534
const socket = '/var/run/docker.sock'
const isRoot = process.getuid?.() === 0
const refused = [['run', 'region-loss'], ['down']] as const
/** Tested for only one pair, because these commands take the lock in the same way. */
const refusedToo = [['up'], ['fault', 'heal'], ['failover'], ['failback'], ['fuzz']] as const

/** Copies the checkout and makes `uid` its owner. */
function copyCheckout(to: string, uid: number | null): void {
  const files = execFileSync('git', ['ls-files', '-z'], { cwd: checkout, encoding: 'utf8' }).split('\0')
  for (const file of files.filter((path) => path !== '' && statSync(join(checkout, path), { throwIfNoEntry: false }))) {
    mkdirSync(dirname(join(to, file)), { recursive: true })
    cpSync(join(checkout, file), join(to, file))
  }
  mkdirSync(join(to, '.firedrill'))
  symlinkSync(join(checkout, 'node_modules'), join(to, 'node_modules'))
  if (uid !== null) for (const folder of [to, join(to, '.firedrill')]) chownSync(folder, uid, uid)
}

describe('two drivers', () => {
  let small: WanWorld
  let folder: string
  const origins = new Map<string, Origin>()
  const drivers: Driver[] = []

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'firedrill-drivers-'))
    chmodSync(folder, 0o755)
    const temporary = (name: string, uid: number | null): string => {
      const path = join(folder, name)
      mkdirSync(path)
      if (uid !== null) chownSync(path, uid, uid)
      return path
    }
    copyCheckout(join(folder, 'second'), null)
    origins.set('here', localOrigin)
    origins.set('another temporary folder', { ...localOrigin, temporaryFolder: temporary('t1', null) })
    origins.set('another checkout', {
      ...localOrigin,
      checkout: join(folder, 'second'),
      temporaryFolder: temporary('t2', null),
    })
    if (isRoot) {
      copyCheckout(join(folder, 'third'), nobody)
      const { gid } = statSync(socket)
      const theirs = { checkout: join(folder, 'third'), temporaryFolder: temporary('t3', nobody) }
      origins.set('another user', { ...theirs, uid: nobody, gid })
    }
    small = await WanWorld.start(['app.b'])
  })
  after(async () => {
    for (const driver of drivers) await driver.kill()
    await small[Symbol.asyncDispose]()
    rmSync(folder, { recursive: true, force: true })
  })

  const fault = { id: 'struck', kind: 'container-kill', target: 'app.b', for: '10m' }
  /** Long enough for two watchdog polls. */
  const twoPollsMs = 3000
  const ledger = async (): Promise<readonly string[]> => {
    await using world = await openWorldOn(docker, small.name)
    return (await world.wan.readLedger()).map((entry) => entry.id)
  }

  for (const [first, second] of [
    ['here', 'another temporary folder'],
    ['another temporary folder', 'another checkout'],
    ['another checkout', 'another user'],
    ['another user', 'here'],
  ] as const)
    test(`${second} is refused while ${first} owns the lock`, async (context) => {
      const [holding, coming] = [origins.get(first), origins.get(second)]
      if (holding === undefined || coming === undefined) return context.skip('another user needs root')
      const at = ['--world', small.name]
      const driver = await Driver.start(small.name, { origin: holding, fault })
      drivers.push(driver)
      assert.equal(driver.lines.at(-1), 'driving', driver.words)
      const name = new RegExp(
        `locked by "run a-drill" of user ${holding.uid === null ? '\\S+' : 'nobody'}, process ${driver.child.pid} on host \\S+ in ${holding.checkout} \\(since [\\d:]{8}\\)\\. Wait for it, stop it, or use --world NAME`,
      )
      for (const argv of second === 'another temporary folder' ? [...refused, ...refusedToo] : refused) {
        const { exitCode, words } = await runCli(coming, ...argv, ...at)
        context.diagnostic(`${argv.join(' ')}: ${exitCode}: ${words}`)
        assert.equal(exitCode, 3, words)
        assert.match(words, name)
      }
      // A read-only command is allowed. The watchdog that it starts must not heal the drill's fault.
      const { exitCode, words } = await runCli(coming, 'status', ...at)
      assert.equal(exitCode, 1, words)
      assert.match(words, /a-drill\.struck/)
      for (const until = performance.now() + twoPollsMs; performance.now() < until; await sleep(200))
        assert.deepEqual(await ledger(), ['a-drill.struck'])
      await driver.kill()
      await eventually('the fault of the killed drill to be healed', async () => (await ledger()).length === 0)
      await using world = await openWorldOn(docker, small.name)
      await eventually('a free world', async () => (await readLocks(world)).driver.state === 'free')
    })
})
