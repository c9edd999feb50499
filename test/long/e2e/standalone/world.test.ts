// A whole world through the front door: up, used, half killed, and gone again without a trace.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import http from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { loadHostConfig } from '#runtime/config.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { checkout, machineFolder } from '#world/host/checkout.ts'
import { run } from '#world/host/child-process.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { type DockerWorld, listenTimeoutMs, openWorldOn } from '#world/docker/docker-world.ts'
import { removeWorld } from '#world/down.ts'
import { readHolds } from '#world/holds/holds.ts'
import { hasVolumes } from '#world/remake.ts'
import { waitForLock } from '#world/host/process-lock.ts'
import { targetsOf, worldLabel } from '#world/docker/world-containers.ts'
import { leftInWorld } from '#test/rigs/left-in-world.ts'
import { struck } from '#test/rigs/struck.ts'
import { DockerElsewhere } from '#test/rigs/docker-elsewhere.ts'
import { commandLine, firedrill, firedrillWith } from '#test/rigs/firedrill.ts'
import { keptByDocker, leftOnMachine } from '#test/rigs/left-on-machine.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const docker = dockerOf(loadHostConfig())
const name = testWorldName('world')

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

function start(...argv: readonly string[]): ReturnType<typeof spawn> {
  return spawn(process.execPath, [commandLine, ...argv], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
}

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

  describe('that has data', () => {
    const idsOf = async (): Promise<readonly string[]> => (await world.containers()).map(({ id }) => id)
    const untouched = async (argv: readonly string[], expected: RegExp, variables = {}): Promise<void> => {
      const before = await idsOf()
      const { exitCode, stderr } = await firedrillWith(variables, ...argv, '--world', name)
      assert.equal(exitCode, 3, stderr)
      assert.match(stderr, expected)
      assert.deepEqual(await idsOf(), before)
    }

    before(async () => {
      const forwarded = await world.gateway.forward('glb.na', 8080)
      const reply = await fetch(`http://127.0.0.1:${forwarded.port}/orders`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'idempotency-key': 'precious' },
        body: JSON.stringify({ customer: 'somebody', item: 'precious', quantity: 1 }),
      })
      assert.equal(reply.status, 201)
      await reply.body?.cancel()
      await forwarded.close()
    })

    test('is mended by up where it is dead or paused, and keeps its data', async () => {
      const before = await idsOf()
      await world.kill([{ site: c, service: 'redis' }])
      await world.pause([{ site: b, service: 'app' }])
      await world.kill([{ site: null, service: 'wan' }])
      const { exitCode, stderr } = await firedrill('up', '--world', name)
      assert.equal(exitCode, 0, stderr)
      assert.match(stderr, /is mended: wan \(exited\) brought back, app\.b thawed, redis\.c started/)
      // Docker publishes another port for a WAN that was started again.
      world.gateway.close()
      world = await openWorldOn(docker, name)
      assert.deepEqual(await idsOf(), before)
      assert.match((await firedrill('up', '--world', name, '--dry-run')).stdout, /would be used, its primary role/)
    })

    test('is made into no other topology unless that is said', async () => {
      await untouched(
        ['up', '--commit', 'async'],
        /left as it is: it was built otherwise \(commit quorum -> async\); recreate it, which deletes 1 order: \.\/firedrill up --recreate/,
      )
      await untouched(['run', 'region-loss', '--commit', 'async'], /commit quorum -> async/)
      const told = await firedrill('up', '--world', name, '--recreate', '--dry-run')
      assert.match(told.stdout, /would be recreated: this deletes 1 order; removed: 37 containers, 14 volumes/)
    })

    test('is not removed for a new one that can not be, nor by an up that is interrupted before', async () => {
      const recreate = ['up', '--recreate', '--yes']
      await untouched(recreate, /left as it is: every \/21 of 127\.0\.0\.0\/21 is in use/, {
        FIREDRILL_NETWORK_BASE: '127.0.0.0/21',
      })
      const before = await idsOf()
      // While another builds images, it waits.
      const child = await (async () => {
        await using _lock = await waitForLock(join(machineFolder(), 'build.lock'), 'test')
        const up = start(...recreate, '--world', name)
        const ended = once(up, 'close')
        let stderr = ''
        up.stderr?.on('data', (chunk: Buffer) => {
          stderr += chunk.toString()
          if (stderr.includes('which builds images') && !up.killed) up.kill('SIGTERM')
        })
        const [exitCode] = (await ended) as [number]
        return { exitCode, stderr }
      })()
      assert.equal(child.exitCode, 3, child.stderr)
      assert.match(child.stderr, /firedrill: interrupted by SIGTERM\n$/)
      assert.deepEqual(await idsOf(), before)
    })

    test('with a frozen region is neither used nor removed: both commands that help are named', async () => {
      const injected = await firedrill('chaos', 'inject', 'region-freeze', 'region c', '--for', '30m', '--world', name)
      assert.equal(injected.exitCode, 0, injected.stderr)
      for (const command of [['up'], ['run', 'planned-switchover']])
        await untouched(
          command,
          /left as it is: it has region-freeze of region c \(id manual\..*\); heal it: \.\/firedrill heal .*\.\/firedrill up --recreate/,
        )
      const healed = await firedrill('heal', '--world', name)
      assert.equal(healed.exitCode, 0, healed.stderr)
    })

    test('whose Redis is nearly full says so, and takes no drill', async () => {
      const limit = async (size: string): Promise<void> => {
        await world.exec({ site: b, service: 'redis' }, ['redis-cli', 'config', 'set', 'maxmemory', size])
      }
      await limit('1mb')
      const { stdout } = await firedrill('status', '--world', name)
      assert.match(stdout, /Redis uses \d+ MB of 1 MB; .*NEARLY FULL: a drill needs a new world soon/)
      await untouched(['run', 'region-loss'], /Redis of region b uses \d+ MB of 1 MB.* left as it is.* up --recreate/)
      await limit('256mb')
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
      // As people typed it before.
      const old = await firedrill('up', '--world', name, '--anew', '--dry-run')
      assert.match(old.stdout, /deletes 1 order/)
      assert.match(old.stderr, /--anew is called --recreate now/)
    })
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

  test('kills, starts, pauses and unpauses many containers, and again without harm', async () => {
    const targets = [
      { site: c, service: 'redis' },
      { site: c, service: 'dns' },
    ] as const
    const states = async (): Promise<readonly string[]> =>
      (await world.containers())
        .filter(({ site, service }) => site === c && (service === 'redis' || service === 'dns'))
        .map(({ state }) => state)
    for (const [act, expected] of [
      ['kill', 'exited'],
      ['start', 'running'],
      ['pause', 'paused'],
      ['unpause', 'running'],
    ] as const) {
      await world[act](targets)
      await world[act](targets)
      assert.deepEqual(await states(), [expected, expected], act)
    }
    const { exitCode, stdout } = await world.exec({ site: c, service: 'redis' }, ['redis-cli', 'ping'])
    assert.deepEqual([exitCode, stdout], [0, 'PONG\n'])
    assert.match(await world.logs({ site: a, service: 'gate' }), /"name":"gate"/)
  })

  test('starts the containers of a region one after another', async () => {
    const services = ['etcd', 'redis', 'app', 'kafka'] as const
    const targets = services.map((service) => ({ site: c, service }) as const)
    await world.kill(targets)
    const beganMs = performance.now()
    await world.start(targets.toReversed())
    const startedWithinMs = performance.now() - beganMs
    const startedAt = async (target: (typeof targets)[number]): Promise<string> =>
      (await docker.getContainer(await world.id(target)).inspect()).State.StartedAt
    const times = await Promise.all(targets.map(startedAt))
    assert.deepEqual(times, times.toSorted())
    // On a busy machine one may have been given up.
    if (startedWithinMs < listenTimeoutMs) (await world.gateway.connect('app.c', 8080)).destroy()
  })

  test('whose WAN was killed is brought back by heal, from a fresh process', async () => {
    await world.kill([{ site: null, service: 'wan' }])
    const { exitCode, stdout, stderr } = await firedrill('heal', '--world', name)
    assert.equal(exitCode, 0, stderr)
    assert.match(stdout, /wan \(exited\) brought back/)
    await using again = await openWorldOn(docker, name)
    const stream = await again.gateway.connect('app.b', 8080)
    stream.destroy()
  })

  test('that is half gone is removed whole by down, from a fresh process', async () => {
    await world.kill([
      { site: null, service: 'wan' },
      { site: a, service: 'postgres' },
    ])
    await docker.getContainer(await world.id({ site: b, service: 'etcd' })).remove({ force: true })
    const { exitCode, stdout, stderr } = await firedrill('down', '--world', name)
    assert.equal(exitCode, 0, stderr)
    assert.match(stdout, /is gone: 36 containers, \d networks, 14 volumes/)
    assert.equal(await leftOnMachine(docker, name), keptByDocker(stderr), stderr)
    const again = await firedrill('down', '--world', name)
    assert.equal(again.exitCode, 3)
    assert.match(again.stderr, /expected a world named .*, and Docker has nothing of it/)
  })
})

test('an up that is interrupted leaves nothing', async () => {
  const world = `${name}-interrupted`
  const child = start('up', '--world', world)
  let stderr = ''
  child.stderr?.on('data', (chunk: Buffer) => (stderr += chunk.toString()))
  const ended = once(child, 'close')
  while ((await leftOnMachine(docker, world)) === 0 && child.exitCode === null)
    await new Promise((resolve) => setTimeout(resolve, 100))
  child.kill('SIGINT')
  const [exitCode] = (await ended) as [number]
  assert.equal(exitCode, 3, stderr)
  assert.match(stderr, /interrupted; nothing of world .* is left/)
  assert.equal(await leftOnMachine(docker, world), 0)
})

test('a busy world is refused with who is busy; after a kill the lock is taken over, and heal finishes the world', async () => {
  const world = `${name}-busy`
  const holder = start('up', '--world', world)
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

test('a world whose making ended at its networks is told as begun, and how to bring it up', async (context) => {
  const world = `${name}-begun`
  const network = await docker.createNetwork({ Name: `${world}-net`, Labels: { [worldLabel]: world } })
  context.after(() => network.remove())
  const { exitCode, stderr } = await firedrill('heal', '--world', world)
  assert.equal(exitCode, 3)
  assert.match(stderr, new RegExp(`world ${world} was begun, .*; bring it up: ./firedrill up --world ${world}\n`))
})

/** What `up` says that is refused with exit code 3 and leaves nothing. */
async function refusedUp(world: string, variables: Readonly<Record<string, string>>): Promise<string> {
  const environment = { ...process.env, ...variables }
  const { exitCode, stderr } = await run([process.execPath, commandLine, 'up', '--world', world], { environment })
  assert.equal(exitCode, 3, stderr)
  assert.equal(await leftOnMachine(docker, world), 0)
  return stderr
}

test('a port in use is named, and nothing is left', async (context) => {
  const server = http.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  context.after(() => server.close())
  const port = (server.address() as { port: number }).port
  const stderr = await refusedUp(`${name}-port`, { FIREDRILL_PORT: String(port) })
  assert.match(stderr, new RegExp(`port ${port} of Docker's machine is in use`))
})

test('an address range without room is named', async () => {
  const stderr = await refusedUp(`${name}-range`, { FIREDRILL_NETWORK_BASE: '127.0.0.0/21' })
  assert.match(stderr, /every \/21 of 127\.0\.0\.0\/21 is in use/)
})

test('ports that are looked for where Docker does not publish are told as that, and nothing is left', async () => {
  // Docker publishes on 127.0.0.1 alone.
  const stderr = await refusedUp(`${name}-elsewhere`, { FIREDRILL_HOST: '127.0.0.2' })
  assert.match(
    stderr,
    /the WAN of world .* listens, and is not reached from here at 127\.0\.0\.2:\d+ \(.*ECONNREFUSED.*FIREDRILL_HOST=/,
  )
})
