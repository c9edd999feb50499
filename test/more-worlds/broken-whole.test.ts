// Worlds that lose Docker, all their containers, or the command that makes them, and are brought back by heal.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { loadHostConfig } from '#runtime/config.ts'
import { a } from '#test/fixtures/layouts.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { type DockerWorld, openWorldOn } from '#world/docker/docker-world.ts'
import { targetsOf } from '#world/docker/world-containers.ts'
import { removeWorld } from '#world/down.ts'
import { readHolds } from '#world/holds/holds.ts'
import { checkout } from '#world/host/checkout.ts'
import { hasVolumes } from '#world/remake.ts'
import { DockerElsewhere } from '../rigs/docker-elsewhere.ts'
import { firedrill, startFiredrill } from '../rigs/firedrill.ts'
import { leftInWorld } from '../rigs/left-in-world.ts'
import { keptByDocker, leftOnMachine } from '../rigs/left-on-machine.ts'
import { struck } from '../rigs/struck.ts'
import { testWorldName } from '../rigs/world-name.ts'

const docker = dockerOf(loadHostConfig())
const name = testWorldName('whole')

/** On a machine that others keep busy: it judges no figure. */
const drillInC = `title: Hurt what is not the primary
load: { rate: 10/s }
steady-state-hypothesis: { success-rate: '>= 10%', p99: '<= 10s' }
method:
  - hold: 1s
  - fault: { id: slow, kind: link-degrade, target: 'a <-> c', class: kafka, delay: 200ms }
  - fault: { id: dead, kind: container-kill, target: 'app.c, redis.c' }
  - hold: 2s
  - heal: dead
  - heal: slow
`

describe('a world', () => {
  let world: DockerWorld

  before(async () => {
    const { exitCode, stderr } = await firedrill('up', '--world', name)
    assert.equal(exitCode, 0, stderr)
    world = await openWorldOn(docker, name)
  })

  after(async () => {
    world.gateway.close()
    await removeWorld(docker, name)
  })

  test('keeps its faults when its drill loses Docker, which says what it knows, what it does not, and what it has left', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'firedrill-without-docker-'))
    const elsewhere = await DockerElsewhere.open(join(folder, 'docker.sock'))
    const drill = join(folder, 'without-docker.yaml')
    await writeFile(drill, drillInC)
    const { exitCode, stdout, stderr } = await struck(
      // Its dashboard would wait for a Docker that never answers again.
      ['run', drill, '--world', name, '--seed', '1', '--no-dashboard'],
      { at: /✔ Fault: container-kill/, by: () => elsewhere.goAway() },
      { DOCKER_HOST: `unix://${elsewhere.path}` },
    )
    await rm(folder, { recursive: true })
    const { guard } = await readHolds(world)
    assert.ok(guard.state === 'held')
    // It would wait an hour for its Docker.
    process.kill(guard.holder.pid)
    assert.equal(exitCode, 2, stderr)
    assert.match(stdout, /UNKNOWN .*\n.*Ended early +.*does not heal/)
    assert.match(stderr, /container-kill of app\.c, redis\.c is not healed; heal it: \.\/firedrill heal --world/)
    const [images = ''] = globSync('drills/*-without-docker/images.json', { cwd: checkout }).toSorted().toReversed()
    assert.match(await readFile(join(checkout, images), 'utf8'), /"unread": ".*docker\.sock/)
    const healed = await firedrill('heal', '--world', name)
    assert.equal(healed.exitCode, 0, healed.stderr)
    assert.deepEqual(await leftInWorld(world), [])
  })

  test('all of whose containers ended, and most of which Docker has no more, is brought back whole by heal', async () => {
    // One after another: Docker may keep networks of which many end at once.
    for (const each of targetsOf(world.topology)) await world.kill([each])
    world.gateway.close()
    assert.match((await firedrill('status', '--world', name)).stdout, /0 of 37 containers run[^]*start it: .*heal/)
    for (const { site, id } of await world.containers())
      if (site !== a) await docker.getContainer(id).remove({ force: true })
    const refused = await firedrill('up', '--world', name)
    assert.match(refused.stderr, /bring it back: \.\/firedrill heal/)
    const { exitCode, stdout, stderr } = await firedrill('heal', '--world', name)
    assert.equal(exitCode, 0, stdout + stderr)
    world = await openWorldOn(docker, name)
    const started = (await world.containers()).map(async ({ id, service }) => {
      const { State: state } = await docker.getContainer(id).inspect()
      return { service, atMs: Date.parse(state.StartedAt) }
    })
    const [first] = (await Promise.all(started)).toSorted((left, right) => left.atMs - right.atMs)
    assert.equal(first?.service, 'wan', 'among all others it took more than 20 s to start on a busy machine')
    assert.match((await firedrill('up', '--world', name, '--recreate', '--dry-run')).stdout, /deletes \d+ orders/)
  })
})

test('a busy world is refused with who is busy; after a kill the lock is taken over, and heal finishes the world', async () => {
  const world = `${name}-busy`
  const holder = startFiredrill('up', '--world', world)
  // From the first volume on there is something to heal.
  while (!(await hasVolumes(docker, world)) && holder.exitCode === null)
    await new Promise((resolve) => setTimeout(resolve, 100))
  const refused = await firedrill('down', '--world', world)
  assert.equal(refused.exitCode, 3)
  assert.match(refused.stderr, new RegExp(`world ${world} is held by "up" of user .*, process ${holder.pid} on host`))
  holder.kill('SIGKILL')
  await once(holder, 'close')
  // What was begun is brought to its end, though no member of etcd had a cluster yet.
  const healed = await firedrill('heal', '--world', world)
  assert.equal(healed.exitCode, 0, healed.stdout + healed.stderr)
  assert.match(healed.stderr, /took over world .* which has died/)
  const removed = await firedrill('down', '--world', world)
  assert.equal(removed.exitCode, 0, removed.stderr)
  assert.equal(await leftOnMachine(docker, world), keptByDocker(removed.stderr), removed.stderr)
})
