// A whole world through the front door: up, seen, used, half killed, and gone again without a trace.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import http from 'node:http'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { z } from 'zod'
import { loadHostConfig } from '#runtime/config.ts'
import { CallRefused } from '#runtime/call-refused.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { machineFolder } from '#world/host/checkout.ts'
import { run } from '#world/host/child-process.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { DockerGateway } from '#world/docker/docker-gateway.ts'
import { type DockerWorld, listenTimeoutMs, openWorldOn } from '#world/docker/docker-world.ts'
import { removeWorld } from '#world/down.ts'
import { waitForLock } from '#world/host/process-lock.ts'
import { variablesOf } from '#world/topology-environment.ts'
import { targetsOf, worldLabel } from '#world/docker/world-containers.ts'
import { commandLine, firedrill, firedrillWith, startFiredrill } from '../rigs/firedrill.ts'
import { keptByDocker, leftOnMachine } from '../rigs/left-on-machine.ts'
import { testWorldName } from '../rigs/world-name.ts'

const docker = dockerOf(loadHostConfig())
const name = testWorldName('world')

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

  test('has every container, and one primary that both others follow', async () => {
    const { exitCode, stdout } = await firedrill('status', '--world', name, '--json')
    assert.equal(exitCode, 0)
    const status = JSON.parse(stdout) as {
      containers: readonly { state: string }[]
      controllers: readonly { status: { epoch: { primary: string } } }[]
      faults: readonly unknown[]
    }
    assert.equal(status.containers.filter(({ state }) => state === 'running').length, targetsOf(world.topology).length)
    assert.deepEqual(
      status.controllers.map(({ status: each }) => each.epoch.primary),
      ['a', 'a', 'a'],
    )
    assert.deepEqual(status.faults, [])
  })

  test('is used as it is by a second up of the same topology', async () => {
    const before = (await world.containers()).map(({ id }) => id)
    const { exitCode, stderr } = await firedrill('up', '--world', name)
    assert.equal(exitCode, 0)
    assert.match(stderr, /is up already/)
    assert.deepEqual(
      (await world.containers()).map(({ id }) => id),
      before,
    )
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
      // As people typed it before.
      const old = await firedrill('up', '--world', name, '--anew', '--dry-run')
      assert.match(old.stdout, /deletes 1 order/)
      assert.match(old.stderr, /--anew is called --recreate now/)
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
        const up = startFiredrill(...recreate, '--world', name)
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
  })

  test('lets nobody in without its token', async () => {
    const facts = await docker.getContainer(await world.id({ site: null, service: 'wan' })).inspect()
    const port = Number(facts.NetworkSettings.Ports['7000/tcp']?.[0]?.HostPort)
    const gateway = new DockerGateway({ host: '127.0.0.1', port, token: 'wrong', controlToken: 'wrong' })
    const call = { method: 'GET', path: '/clock', reply: z.unknown(), timeoutMs: 3000 } as const
    await assert.rejects(gateway.wan(call), (error) => error instanceof CallRefused && error.status === 401)
    await assert.rejects(
      gateway.connect('postgres.a', 5432),
      (error) => error instanceof CallRefused && error.status === 407,
    )
    gateway.close()
  })

  test('is in no network of this machine: its stores, which ask nobody who he is, are reached through the WAN alone', async () => {
    const { Config: made } = await docker.getContainer(await world.id({ site: null, service: 'wan' })).inspect()
    const nets = variablesOf(made.Env)['FIREDRILL_NETS']?.split(',') ?? []
    assert.equal(nets.length, 6)
    const own = Object.values(networkInterfaces()).flatMap((each) => (each ?? []).map(({ address }) => address))
    assert.deepEqual(
      own.filter((address) => nets.some((net) => address.startsWith(`${net}.`))),
      [],
    )
  })

  test('carries a listener on the loopback address to a host of a site', async () => {
    const forwarded = await world.gateway.forward('app.b', 8080)
    const status = await new Promise((resolve, reject) => {
      http
        .get({ port: forwarded.port, path: '/livez', agent: false }, (response) =>
          resolve(response.resume().statusCode),
        )
        .once('error', reject)
    })
    assert.equal(status, 200)
    await forwarded.close()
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
    const services = ['kafka', 'etcd', 'redis', 'app'] as const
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
  const child = startFiredrill('up', '--world', world)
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
