// The life cycle of a world through the CLI: creation, use, repair and complete removal.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { checkout, machineFolder } from '#world/host/checkout.ts'
import { runProcess } from '#util/child-process.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { type DockerWorld, listenTimeoutMs } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { removeWorld } from '#world/down.ts'
import { readLocks } from '#world/locks/lock-state.ts'
import { hasVolumes } from '#world/recreate-containers.ts'
import { waitForLock } from '#world/host/process-lock.ts'
import { targetsOf, worldLabel } from '#world/docker/world-containers.ts'
import { findWorldLeftovers } from '#test/rigs/left-in-world.ts'
import { runAndInterrupt } from '#test/rigs/run-and-interrupt.ts'
import { DockerProxy } from '#test/rigs/docker-proxy.ts'
import { cliEntryPoint, firedrill, firedrillWith } from '#test/rigs/firedrill.ts'
import { countLeftoverResources, countStuckNetworks } from '#test/rigs/left-on-machine.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import http from 'node:http'

const docker = dockerOf(loadHostConfig())
const name = testWorldName('world')

/** The thresholds are lenient, because this may run on a busy machine. */
const drillInC = `title: Break a standby region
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
  return spawn(process.execPath, [cliEntryPoint, ...argv], {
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

    test('is repaired by up if containers are dead or paused, and keeps its data', async () => {
      const before = await idsOf()
      await world.kill([{ site: c, service: 'redis' }])
      await world.pause([{ site: b, service: 'app' }])
      await world.kill([{ site: null, service: 'wan' }])
      const { exitCode, stderr } = await firedrill('up', '--world', name)
      assert.equal(exitCode, 0, stderr)
      assert.match(stderr, /was repaired: wan \(exited\) resumed, app\.b unpaused, redis\.c started/)
      // Docker publishes another port for a WAN that was started again.
      world.gateway.close()
      world = await openWorldOn(docker, name)
      assert.deepEqual(await idsOf(), before)
    })

    test('does not change topology without --recreate', async () => {
      await untouched(
        ['up', '--set', 'topology.commit=async'],
        /left unchanged: it was created with different settings \(commit quorum -> async\); recreate it, which deletes 1 record: \.\/firedrill up --recreate/,
      )
      await untouched(['run', 'region-loss', '--set', 'topology.commit=async'], /commit quorum -> async/)
      await untouched(['up', '--recreate'], /was not recreated, because this deletes 1 record/)
    })

    test('is not removed if its replacement cannot be created, or if up is interrupted early', async () => {
      const recreate = ['up', '--recreate', '--yes']
      await untouched(recreate, /left unchanged: too few \/24 subnets are free in 127\.0\.0\.0\/21/, {
        FIREDRILL_NETWORK_BASE: '127.0.0.0/21',
      })
      const before = await idsOf()
      // Holding the build lock makes `up` wait.
      const child = await (async () => {
        await using _lock = await waitForLock(join(machineFolder(), 'build.lock'), 'test')
        const up = start(...recreate, '--world', name)
        const ended = once(up, 'close')
        let stderr = ''
        up.stderr?.on('data', (chunk: Buffer) => {
          stderr += chunk.toString()
          if (stderr.includes('to finish building images') && !up.killed) up.kill('SIGTERM')
        })
        const [exitCode] = (await ended) as [number]
        return { exitCode, stderr }
      })()
      assert.equal(child.exitCode, 3, child.stderr)
      assert.match(child.stderr, /firedrill: interrupted by SIGTERM\n$/)
      assert.deepEqual(await idsOf(), before)
    })

    test('with a frozen region is neither used nor removed, and the error suggests heal and --recreate', async () => {
      const injected = await firedrill('fault', 'inject', 'region-freeze', 'region c', '--for', '30m', '--world', name)
      assert.equal(injected.exitCode, 0, injected.stderr)
      for (const command of [['up'], ['run', 'planned-switchover']])
        await untouched(
          command,
          /left unchanged: it has region-freeze of region c \(id manual\..*\); heal it: \.\/firedrill fault heal .*\.\/firedrill up --recreate/,
        )
      const healed = await firedrill('fault', 'heal', '--world', name)
      assert.equal(healed.exitCode, 0, healed.stderr)
    })

    test('reports a nearly full Redis and refuses drills', async () => {
      const limit = async (size: string): Promise<void> => {
        await world.exec({ site: b, service: 'redis' }, ['redis-cli', 'config', 'set', 'maxmemory', size])
      }
      await limit('1mb')
      const { stdout } = await firedrill('status', '--world', name)
      assert.match(stdout, /NEARLY FULL: .*recreate the world soon[^]*Redis uses \d+ MB of 1 MB/)
      await untouched(['run', 'region-loss'], /cannot be used \(Redis of region b uses \d+ MB of 1 MB.* up --recreate/)
      await limit('256mb')
    })

    test('is fully restored by heal after all containers were killed and most were removed', async () => {
      // Kill sequentially, because Docker can leak networks if many containers exit at once.
      for (const target of targetsOf(world.topology)) await world.kill([target])
      world.gateway.close()
      assert.match(
        (await firedrill('status', '--world', name)).stdout,
        /0 of 31 containers running[^]*start it: .*heal/,
      )
      for (const { site, id } of await world.containers())
        if (site !== a) await docker.getContainer(id).remove({ force: true })
      const refused = await firedrill('up', '--world', name)
      assert.match(refused.stderr, /repair it: \.\/firedrill fault heal/)
      const { exitCode, stdout, stderr } = await firedrill('fault', 'heal', '--world', name)
      assert.equal(exitCode, 0, stdout + stderr)
      world = await openWorldOn(docker, name)
      const started = (await world.containers()).map(async ({ id, service }) => {
        const { State: state } = await docker.getContainer(id).inspect()
        return { service, atMs: Date.parse(state.StartedAt) }
      })
      const [first] = (await Promise.all(started)).toSorted((left, right) => left.atMs - right.atMs)
      assert.equal(first?.service, 'wan', 'the WAN must start first, or it can take over 20 s on a busy machine')
      assert.match((await firedrill('up', '--world', name, '--recreate')).stderr, /deletes 1 record/)
    })
  })

  test('keeps its faults when a drill loses Docker, and the drill reports the unhealed faults', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'firedrill-without-docker-'))
    const elsewhere = await DockerProxy.open(join(folder, 'docker.sock'))
    const drill = join(folder, 'without-docker.yaml')
    await writeFile(drill, drillInC)
    const { exitCode, stdout, stderr } = await runAndInterrupt(
      // Its dashboard would wait for a Docker that never answers again.
      ['run', drill, '--world', name, '--seed', '1', '--no-dashboard'],
      { at: /• Fault: container-kill/, by: () => elsewhere.disconnect() },
      { DOCKER_HOST: `unix://${elsewhere.path}` },
    )
    await rm(folder, { recursive: true })
    const { watchdog } = await readLocks(world)
    assert.ok(watchdog.state === 'held')
    // Otherwise the watchdog would wait an hour for its Docker socket.
    process.kill(watchdog.holder.pid)
    assert.equal(exitCode, 2, stderr)
    assert.match(stdout, /UNKNOWN [^]*ended early [^]*could\s+not\s+heal/)
    assert.match(stderr, /container-kill of app\.c, redis\.c is not healed; run \.\/firedrill fault heal --world/)
    const [images = ''] = globSync('drills/*-without-docker/images.json', { cwd: checkout }).toSorted().toReversed()
    assert.match(await readFile(join(checkout, images), 'utf8'), /"unread": ".*docker\.sock/)
    const healed = await firedrill('fault', 'heal', '--world', name)
    assert.equal(healed.exitCode, 0, healed.stderr)
    assert.deepEqual(await findWorldLeftovers(world), [])
  })

  test('kills, starts, pauses and unpauses several containers idempotently', async () => {
    const targets = [
      { site: c, service: 'redis' },
      { site: c, service: 'bridge' },
    ] as const
    const states = async (): Promise<readonly string[]> =>
      (await world.containers())
        .filter(({ site, service }) => site === c && (service === 'redis' || service === 'bridge'))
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

  test('starts the containers of a region one after another, if they have the normal priority', async () => {
    const services = ['etcd', 'redis', 'app', 'kafka'] as const
    const targets = services.map((service) => ({ site: c, service }) as const)
    await world.kill(targets)
    const beganMs = performance.now()
    await world.start(targets.toReversed(), 'normal')
    const startedWithinMs = performance.now() - beganMs
    const startedAt = async (target: (typeof targets)[number]): Promise<string> =>
      (await docker.getContainer(await world.id(target)).inspect()).State.StartedAt
    const times = await Promise.all(targets.map(startedAt))
    assert.deepEqual(times, times.toSorted())
    // On a busy machine, the wait for a container to listen may have timed out.
    if (startedWithinMs < listenTimeoutMs) (await world.gateway.connect('app.c', 8080)).destroy()
  })

  test('whose WAN was killed is restored by heal', async () => {
    await world.kill([{ site: null, service: 'wan' }])
    const { exitCode, stdout, stderr } = await firedrill('fault', 'heal', '--world', name)
    assert.equal(exitCode, 0, stderr)
    assert.match(stdout, /wan \(exited\) resumed/)
    await using again = await openWorldOn(docker, name)
    const stream = await again.gateway.connect('app.b', 8080)
    stream.destroy()
  })

  test('that is partly destroyed is removed completely by down', async () => {
    await world.kill([
      { site: null, service: 'wan' },
      { site: a, service: 'postgres' },
    ])
    await docker.getContainer(await world.id({ site: b, service: 'etcd' })).remove({ force: true })
    const { exitCode, stdout, stderr } = await firedrill('down', '--world', name)
    assert.equal(exitCode, 0, stderr)
    assert.match(stdout, /removed world \S+: 30 containers, \d networks, 14 volumes/)
    assert.equal(await countLeftoverResources(docker, name), countStuckNetworks(stderr), stderr)
    const again = await firedrill('down', '--world', name)
    assert.equal(again.exitCode, 3)
    assert.match(again.stderr, /world \S+ does not exist/)
  })
})

test('an up that is interrupted leaves nothing', async () => {
  const world = `${name}-interrupted`
  const child = start('up', '--world', world)
  let stderr = ''
  child.stderr?.on('data', (chunk: Buffer) => (stderr += chunk.toString()))
  const ended = once(child, 'close')
  while ((await countLeftoverResources(docker, world)) === 0 && child.exitCode === null)
    await new Promise((resolve) => setTimeout(resolve, 100))
  child.kill('SIGINT')
  const [exitCode] = (await ended) as [number]
  assert.equal(exitCode, 3, stderr)
  assert.match(stderr, /interrupted; world .* was removed/)
  assert.equal(await countLeftoverResources(docker, world), 0)
})

test('a locked world is refused with its owner; after the owner is killed, heal takes over and completes the world', async () => {
  const world = `${name}-busy`
  const owner = start('up', '--world', world)
  // There is something to heal as soon as the first volume exists.
  while (!(await hasVolumes(docker, world)) && owner.exitCode === null)
    await new Promise((resolve) => setTimeout(resolve, 100))
  const refused = await firedrill('down', '--world', world)
  assert.equal(refused.exitCode, 3)
  assert.match(refused.stderr, new RegExp(`world ${world} is locked by "up" of user .*, process ${owner.pid} on host`))
  owner.kill('SIGKILL')
  await once(owner, 'close')
  // Healing completes the creation, even though etcd had not formed a cluster yet.
  const healed = await firedrill('fault', 'heal', '--world', world)
  assert.equal(healed.exitCode, 0, healed.stdout + healed.stderr)
  assert.match(healed.stderr, /took over world .* which has died/)
  const removed = await firedrill('down', '--world', world)
  assert.equal(removed.exitCode, 0, removed.stderr)
  assert.equal(await countLeftoverResources(docker, world), countStuckNetworks(removed.stderr), removed.stderr)
})

test('a world that has only networks is reported as incomplete, with the command to bring it up', async (context) => {
  const world = `${name}-begun`
  const network = await docker.createNetwork({ Name: `${world}-net`, Labels: { [worldLabel]: world } })
  context.after(() => network.remove())
  const { exitCode, stderr } = await firedrill('fault', 'heal', '--world', world)
  assert.equal(exitCode, 3)
  assert.match(
    stderr,
    new RegExp(`world ${world} was only partly created .*; start it: ./firedrill up --world ${world}\n`),
  )
})

/** Asserts that `up` exits with code 3 and leaves nothing behind. Returns its stderr. */
async function refusedUp(world: string, variables: Readonly<Record<string, string>>): Promise<string> {
  const environment = { ...process.env, ...variables }
  const { exitCode, stderr } = await runProcess([process.execPath, cliEntryPoint, 'up', '--world', world], {
    environment,
  })
  assert.equal(exitCode, 3, stderr)
  assert.equal(await countLeftoverResources(docker, world), 0)
  return stderr
}

test('a port conflict is reported and leaves nothing behind', async (context) => {
  const server = http.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  context.after(() => server.close())
  const port = (server.address() as { port: number }).port
  const stderr = await refusedUp(`${name}-port`, { FIREDRILL_PORT: String(port) })
  assert.match(stderr, new RegExp(`port ${port} is in use on the Docker host`))
})

test('an exhausted address range is reported', async () => {
  const stderr = await refusedUp(`${name}-range`, { FIREDRILL_NETWORK_BASE: '127.0.0.0/21' })
  assert.match(stderr, /too few \/24 subnets are free in 127\.0\.0\.0\/21/)
})

test('a FIREDRILL_HOST on which Docker does not publish ports is reported and leaves nothing behind', async () => {
  // Docker publishes only on 127.0.0.1.
  const stderr = await refusedUp(`${name}-elsewhere`, { FIREDRILL_HOST: '127.0.0.2' })
  assert.match(
    stderr,
    /the WAN of world .* is listening but unreachable at 127\.0\.0\.2:\d+ \(.*ECONNREFUSED.*FIREDRILL_HOST=/,
  )
})
