// Container faults in a fake world: previous state is restored from the ledger, and ineffective faults fail verification.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import type { FaultSpec } from '#protocol/faults.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { ap } from '#test/fixtures/layouts.ts'
import { skipPauses } from '#test/fixtures/skip-pauses.ts'
import { FaultImpossible, FaultUnproven, NothingToBreak } from '../fault.ts'
import { healFault, injectFault, proveFault } from '../inject.ts'
import { parseFault } from '../fault-schema.ts'
import { faultOf } from '../library.ts'

const spec = (options: object): FaultSpec => parseFault({ id: 'x', ...options })

void describe('limits', () => {
  const starved = spec({ kind: 'cpu-starvation', target: 'app.a, app.b', share: 0.1 })
  const short = spec({ kind: 'memory-limit', target: 'app.a', limit: '64MiB' })

  void test('healing restores the previous limits from the ledger entry', async () => {
    const world = createFakeWorld()
    world.limits.set('app.b', { cpus: 0.5, memoryBytes: null })
    const { entry } = await injectFault(world, 'drill', starved)
    assert.equal(world.limits.get('app.a')?.cpus, 0.1)
    assert.match(await proveFault(world, entry), /throttled by the kernel/)
    const handler = faultOf({ stack: 'reference' }, 'cpu-starvation')
    await handler.heal(world, JSON.parse(JSON.stringify(entry)))
    assert.deepEqual(
      ['app.a', 'app.b'].map((name) => world.limits.get(name)?.cpus),
      [null, 0.5],
    )
  })

  void test('verification fails if the kernel does not enforce the CPU quota', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(world, 'drill', starved)
    world.limits.set('app.b', { cpus: null, memoryBytes: null })
    await assert.rejects(proveFault(world, entry), (error) => {
      return error instanceof FaultUnproven && error.message.includes('app.b')
    })
  })

  void test('healing lifts a memory limit and restarts the container that it killed', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(world, 'drill', short)
    assert.match(await proveFault(world, entry), /app\.a uses 0 MiB of 64 MiB/)
    world.setState('app.a', 'exited')
    assert.match(await healFault(world, entry), /app\.a: running/)
    assert.deepEqual([world.limits.get('app.a')?.memoryBytes, world.stateOf('app.a')], [null, 'running'])
  })

  /** Makes Docker reject memory limits on running containers. */
  function refusing(world: FakeWorld, message: string): FakeWorld {
    return {
      ...world,
      limit: async (...[target, limits]: Parameters<FakeWorld['limit']>) => {
        if (limits.memoryBytes !== null && world.stateOf('app.a') === 'running') throw new Error(message)
        return world.limit(target, limits)
      },
    }
  }

  void test('the container is killed if the kernel rejects a limit below its current usage', async () => {
    const world = createFakeWorld()
    const busy = refusing(world, 'unable to set memory limit to 67108864 (current usage: 111198208)')
    const { entry } = await injectFault(busy, 'drill', short)
    assert.deepEqual([world.stateOf('app.a'), world.limits.get('app.a')?.memoryBytes], ['exited', 64 * 2 ** 20])
    assert.match(await proveFault(busy, entry), /app\.a was killed because it used more than 64 MiB/)
    await healFault(busy, entry)
    assert.deepEqual([world.limits.get('app.a')?.memoryBytes, world.stateOf('app.a')], [null, 'running'])
  })

  void test('the fault is rolled back if Docker rejects the limit for another reason', async () => {
    const world = createFakeWorld()
    await assert.rejects(injectFault(refusing(world, 'minimum is 6MB'), 'drill', short), /minimum is 6MB/)
    assert.deepEqual([world.ledger, world.stateOf('app.a')], [[], 'running'])
  })

  void test('a container that exited for another reason does not verify the limit', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(world, 'drill', short)
    world.setState('app.a', 'exited')
    world.limits.clear()
    await assert.rejects(proveFault(world, entry), FaultUnproven)
  })

  void test('a second limit of the same kind on one container is refused', async () => {
    const world = createFakeWorld()
    await injectFault(world, 'drill', starved)
    const second = parseFault({ id: 'y', kind: 'cpu-starvation', target: 'app.b' })
    await assert.rejects(injectFault(world, 'drill', second), (error) => {
      return (
        error instanceof FaultImpossible &&
        /cpu-starvation of app\.a, app\.b \(drill\.x\) and cpu-starvation of app\.b \(drill\.y\) .* both set the CPU limit of app\.b/.test(
          error.message,
        )
      )
    })
    assert.equal(world.ledger.length, 1)
    await injectFault(world, 'drill', short)
  })

  void test('an engine without cgroups refuses the fault before changing anything', async () => {
    const world = createFakeWorld()
    world.unsupported.push({ kind: 'memory-limit', reason: 'no control groups' })
    await assert.rejects(injectFault(world, 'drill', short), (error) => {
      return error instanceof FaultImpossible && error.message.includes('no control groups')
    })
    assert.deepEqual([world.ledger, [...world.limits]], [[], []])
  })
})

void describe('a crash of one process', () => {
  const crash = spec({ kind: 'process-crash', target: 'glb.ap', process: 'haproxy' })
  // The shell's own pid first; then pid, parent, state, start, name, title.
  const listing = (started: number): string =>
    `90\n1\t0\tS\t5\ttini\ttini\n8\t1\tS\t${started}\thaproxy\thaproxy -db\n90\t0\tS\t70\tsh\tsh\n`
  function worldWithBalancer(): FakeWorld {
    const world = createFakeWorld()
    return Object.assign(world, {
      containers: async () => [
        {
          site: ap,
          service: 'glb',
          name: 'glb',
          id: 'glb',
          image: 'fake',
          state: 'running',
          networks: [],
          failoverRole: null,
        },
      ],
    } satisfies Partial<FakeWorld>)
  }

  void test('is verified when the target process exits, even if another with the same name starts', async () => {
    const world = worldWithBalancer()
    const kills: string[] = []
    world.onExec = (_, argv) => {
      if (argv.length > 3) kills.push(argv.slice(-2).join(' at '))
      return listing(kills.length === 0 ? 40 : 80)
    }
    const { entry } = await injectFault(world, 'drill', crash)
    assert.deepEqual(kills, ['8 at 40'])
    assert.match(await proveFault(world, entry), /process 8 of glb\.ap \(haproxy -db\) has exited/)
    assert.match(await healFault(world, entry), /haproxy has restarted/)
  })

  void test('is not proven while it still runs', async (context) => {
    skipPauses(context)
    const world = worldWithBalancer()
    world.onExec = () => listing(40)
    const { entry } = await injectFault(world, 'drill', crash)
    await assert.rejects(proveFault(world, entry), FaultUnproven)
  })

  void test('is refused with a list of running processes if none matches', async () => {
    const world = worldWithBalancer()
    world.onExec = () => '90\n1\t0\tS\t5\ttini\ttini\n'
    await assert.rejects(injectFault(world, 'drill', crash), (error) => {
      return (
        error instanceof NothingToBreak &&
        error.message.includes('no process matches "haproxy" in glb.ap. Running processes: none')
      )
    })
    assert.deepEqual(world.ledger, [])
  })
})

void describe('clock skew', () => {
  const skewed = spec({ kind: 'clock-skew', target: 'gate.a', by: '-90s' })
  const file = 'gate.a:/var/lib/firedrill-clock'

  void test('writes a signed offset, verifies it with the process, and resets it', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(world, 'drill', skewed)
    assert.equal(world.files.get(file), '-90\n')
    // The fake clock advances 1 ms per call. The gate's reading must fall between the two readings of the WAN's clock.
    const stubClock = (wallMs: number): void => {
      const nextNs = 1_000_000_000n + BigInt(world.done.length + 1) * 1_000_000n
      world.responses.set('gate.a', [{ monotonicNs: nextNs.toString(), wallMs }])
    }
    stubClock(-90_000)
    assert.match(await proveFault(world, entry), /gate\.a itself reports -90\.0 s/)
    await faultOf({ stack: 'reference' }, 'clock-skew').heal(world, entry)
    assert.equal(world.files.get(file), '+0\n')
    stubClock(-90_000)
    assert.equal(await faultOf({ stack: 'reference' }, 'clock-skew').isHealed(world, entry), null)
    stubClock(0)
    assert.match(
      (await faultOf({ stack: 'reference' }, 'clock-skew').isHealed(world, entry)) ?? '',
      /the wall clock is correct/,
    )
  })

  void test('is not reported as healed if the clock cannot be read', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(world, 'drill', spec({ kind: 'clock-skew', target: 'redis.a', by: '-90s' }))
    const silent = { ...world, exec: () => Promise.resolve({ exitCode: 1, stdout: '', stderr: 'Connection refused' }) }
    assert.equal(await faultOf({ stack: 'reference' }, 'clock-skew').isHealed(silent, entry), null)
  })

  void test('is healed without verification if the container is stopped', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(world, 'drill', skewed)
    world.setState('gate.a', 'exited')
    assert.match(await healFault(world, entry), /as soon as it runs/)
  })
})

void describe('pauses and kills', () => {
  void test('verification fails if a container survives the kill', async () => {
    const world = createFakeWorld()
    world.stuck.add('bridge.b')
    const killed = spec({ kind: 'container-kill', target: 'app.b, bridge.b' })
    const { entry } = await injectFault(world, 'drill', killed)
    await assert.rejects(proveFault(world, entry), /still running: bridge\.b$/)
  })

  void test('signal: stop stops the container gracefully, and healing restarts it', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(
      world,
      'drill',
      spec({ kind: 'container-kill', target: 'app.b', signal: 'stop' }),
    )
    assert.ok(world.done.includes('stop app.b'))
    await healFault(world, entry)
    assert.ok(world.done.includes('start app.b'))
  })

  void test('healing a pause does not start a container that has exited', async () => {
    const world = createFakeWorld()
    const { entry } = await injectFault(world, 'drill', spec({ kind: 'container-pause', target: 'redis.b' }))
    assert.equal(world.stateOf('redis.b'), 'paused')
    world.setState('redis.b', 'exited')
    await faultOf({ stack: 'reference' }, 'container-pause').heal(world, entry)
    assert.ok(!world.done.some((each) => each.startsWith('start')))
  })

  void test('only services with a control API are reported as not responding', async () => {
    for (const [target, proof] of [
      ['app.b', 'app.b: paused'],
      ['redis.b', 'redis.b: paused'],
      ['gate.b', 'gate.b: paused and not responding'],
    ] as const) {
      const world = createFakeWorld()
      const { entry } = await injectFault(world, 'drill', spec({ kind: 'container-pause', target }))
      assert.equal(await proveFault(world, entry), proof)
    }
  })
})

void test('a container that exits after the first heal attempt is still restarted', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'drill', spec({ kind: 'container-kill', target: 'app.b' }))
  // Docker has not noticed the exit yet.
  world.stuck.add('app.b')
  setTimeout(() => world.stuck.delete('app.b'), 100)
  assert.equal(await healFault(world, entry, 20_000), 'app.b: all containers are running')
  assert.equal(world.done.filter((each) => each === 'start app.b').length, 2)
})
