// Container faults in a fake world: previous state is restored from the ledger, and ineffective faults fail verification.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import type { FaultSpec } from '#schema/faults/faults.ts'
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

void test('a service that shares the volumes of another one is not stopped for a replacement', async () => {
  const world = { ...createFakeWorld(), sharesContainer: async () => true }
  const replacement = spec({ kind: 'container-kill', target: 'app.a', signal: 'stop', replace: true })
  await assert.rejects(injectFault(world, 'drill', replacement), (error) => {
    return error instanceof FaultImpossible && error.message.includes('app cannot be replaced')
  })
  assert.deepEqual([world.ledger, world.stateOf('app.a')], [[], 'running'])
})
