// The safety rules in contributing/fault-injection.md#real-disks. The tests share one world, which the last one removes.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { servicesOf } from '#chaos/proof/targets.ts'
import { findDataOffDisks } from '#chaos/proof/unsynced.ts'
import { diskKeeper } from '#schema/topology/disks.ts'
import { cliEntryPoint, firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import { docker } from '#test/rigs/take-world.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { listLoopDevices } from '#world/disks/loop-devices.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { readLocks } from '#world/locks/lock-state.ts'

const name = testWorldName('real-disks')
const folder = 'test/fixtures/disk-faults'
const options = ['--world', name, '--topology', `${folder}/topology.yaml`, '--no-dashboard']
const countDevices = (): number => listLoopDevices().filter((device) => device.world === name).length
const services = (target: string) => servicesOf(world.topology, target)
let world: DockerWorld

before(async () => {
  const { exitCode, stderr } = await firedrill('up', ...options)
  assert.equal(exitCode, 0, stderr)
  world = await openWorldOn(docker, name)
})

after(async () => {
  await world?.[Symbol.asyncDispose]()
  await firedrill('down', '--world', name)
})

void test("finds a member's data outside its disk", async () => {
  const [found = ''] = await findDataOffDisks(world, services('db.a'))
  assert.match(found, /^db writes to \/var\/tmp\/appendonlydir\/\S+$/)
})

void test('refuses a command on another file system', async () => {
  const script = 'mkdir -p /disks/other && firedrill-disks is-full other'
  assert.match((await world.exec(diskKeeper, ['sh', '-c', script])).stderr, /is not the disk other of this world/)
})

void test('Docker cannot mount a disk without the keeper, which attaches it again', async (context) => {
  const [writer, attached] = [services('loss.a')[0]!, countDevices()]
  await world.exec(writer, ['touch', '/var/lib/firedrill/redis/kept'])
  // After a crash, Docker leaves the keeper's volumes mounted. This container has the same effect.
  const keeper = await docker.getContainer(await world.id(diskKeeper)).inspect()
  const settings = { Image: keeper.Image, Cmd: ['sleep', '300'], HostConfig: { VolumesFrom: [keeper.Id] } }
  const holder = await docker.createContainer(settings)
  context.after(() => holder.remove({ force: true }))
  await holder.start()
  await world.kill([writer, diskKeeper])
  await eventually("the release of its disk and the self-test's", async () => countDevices() === attached - 2, 30_000)
  await assert.rejects(docker.getContainer(await world.id(writer)).start(), /no such file/)
  await world.start([writer])
  assert.match((await world.exec(writer, ['ls', '/var/lib/firedrill/redis'])).stdout, /kept/)
  assert.equal(countDevices(), attached)
})

void test('down releases every disk after the drill and the watchdog are killed during all disk faults', async () => {
  const argv = [cliEntryPoint, 'run', `${folder}/runbook.yaml`, ...options]
  using drill = spawn(process.execPath, argv, { stdio: ['ignore', 'ignore', 'inherit'] })
  await eventually('four faults', async () => (await world.wan.readLedger()).length === 4, 240_000)
  const { watchdog } = await readLocks(world)
  assert.equal(watchdog.state, 'held')
  drill.kill('SIGKILL')
  process.kill(watchdog.holder.pid, 'SIGKILL')
  const disks = await world.disks.state(services('stall.a, full.a, error.a'))
  assert.deepEqual(disks.map(({ condition }) => condition).toSorted(), ['cut', 'frozen', 'full'])
  // Otherwise it would thaw its disk when it is stopped.
  const filters = { label: [`firedrill.world=${name}`, 'firedrill.disk-tool=freezer'] }
  for (const { Id } of await docker.listContainers({ filters })) await docker.getContainer(Id).kill()

  const { exitCode, stderr } = await firedrill('down', '--world', name)
  assert.equal(exitCode, 0, stderr)
  assert.equal(countDevices(), 0)
  assert.doesNotMatch(readFileSync('/proc/mounts', 'utf8'), new RegExp(name))
})
