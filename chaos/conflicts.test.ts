// Overlapping faults: pauses and kills are reference-counted, link changes stack, and other overlaps are refused.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { z } from 'zod'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { defaultTopology } from '#test/fixtures/reference-runbook.ts'
import type { FaultSpec } from '#schema/faults/faults.ts'
import { createFakeWorld, type FakeWorld } from '#test/fixtures/fake-world.ts'
import { skipPauses } from '#test/fixtures/skip-pauses.ts'
import { allFaultExamples } from '#test/fixtures/fault-examples.ts'
import { FaultImpossible } from './fault.ts'
import { healAll } from './heal.ts'
import { conflictBetween } from './conflicts.ts'
import { healFault, injectFault } from './inject.ts'
import { parseFault } from './fault-schema.ts'

const dnsTopology = referenceTopology.parse({ steering: 'dns', disks: '1GiB', clocks: true })
const spec = (id: string, options: object): FaultSpec => parseFault({ id, ...options })
const small = spec('small', { kind: 'container-pause', target: 'controller.c' })
const big = spec('big', { kind: 'region-freeze', target: 'region c' })
const killed = spec('small', { kind: 'container-kill', target: 'redis.c, app.c' })
const powerLoss = spec('big', { kind: 'power-loss', target: 'region c' })

async function both(world: FakeWorld, ...specs: readonly FaultSpec[]) {
  const entries = []
  for (const faultSpec of specs) entries.push((await injectFault(world, 'drill', faultSpec)).entry)
  return entries
}

void describe('pauses and kills', () => {
  for (const [one, other, shared, state] of [
    [small, big, 'controller.c', 'paused'],
    [big, small, 'controller.c', 'paused'],
    [killed, powerLoss, 'redis.c', 'exited'],
    [powerLoss, killed, 'redis.c', 'exited'],
  ] as const)
    void test(`${one.kind} (${one.id}), then ${other.kind} (${other.id}): ${shared} stays ${state} until both are healed`, async () => {
      const world = createFakeWorld()
      const [first, second] = await both(world, one, other)
      assert.ok(first && second)
      const proof = await healFault(world, first)
      assert.equal(world.stateOf(shared), state)
      assert.match(proof, new RegExp(`${shared.replace('.', '\\.')}.* claimed by drill\\.${other.id}`))
      if (one.id === 'big') assert.equal(world.stateOf('kafka.c'), 'running')
      // The fake etcd never responds, so verification fails. Only the container state matters here.
      await healFault(world, second, 0).catch(() => {})
      assert.equal(world.stateOf(shared), 'running')
    })

  void test('two concurrent heals release a container that both faults claimed', async () => {
    const world = createFakeWorld()
    const entries = await both(world, small, big)
    await Promise.all(entries.map((entry) => healFault(world, entry)))
    assert.ok((await world.containers()).every((container) => container.state === 'running'))
    assert.deepEqual(world.ledger, [])
  })

  void test('healAll heals overlapping faults', async () => {
    const world = createFakeWorld()
    await both(world, killed, powerLoss, spec('more', { kind: 'container-pause', target: 'app.a' }))
    assert.deepEqual((await healAll(world)).left, [])
    assert.ok((await world.containers()).every((container) => container.state === 'running'))
  })

  void test('healing a memory limit does not start a container that another fault has killed', async () => {
    const world = createFakeWorld()
    const [limit] = await both(world, spec('m', { kind: 'memory-limit', target: 'redis.c' }), killed)
    assert.ok(limit)
    assert.match(await healFault(world, limit), /redis\.c claimed by drill\.small/)
    assert.equal(world.stateOf('redis.c'), 'exited')
    assert.equal(world.limits.get('redis.c')?.memoryBytes, null)
  })
})

void describe('conflicting faults', () => {
  const pairs: readonly (readonly [FaultSpec, FaultSpec, RegExp])[] = [
    [
      small,
      powerLoss,
      /container-pause of controller\.c \(drill\.small\) and power-loss of region c \(drill\.big\).* one pauses controller\.c, the other kills it/,
    ],
    [killed, big, /one kills redis\.c, the other pauses it/],
    [
      spec('o', { kind: 'clock-skew', target: 'app.*', by: '+1m' }),
      spec('p', { kind: 'clock-skew', target: 'app.b', by: '-1m' }),
      /both set the clock of app\.b/,
    ],
    [
      spec('o', { kind: 'dns-fail', target: 'dns.a' }),
      spec('p', { kind: 'dns-fail', target: 'dns.*' }),
      /both break the responses of dns\.a/,
    ],
    [
      spec('o', { kind: 'fence-break', target: 'fence device' }),
      spec('p', { kind: 'fence-break', target: 'fence device', mode: 'refuse' }),
      /both break the fence device/,
    ],
    [
      spec('o', { kind: 'disk-loss', target: 'etcd.a' }),
      spec('p', { kind: 'disk-loss', target: 'etcd.b' }),
      /both destroy the disk of a member of etcd/,
    ],
  ]
  for (const [one, other, expected] of pairs)
    void test(`${one.kind} and ${other.kind} conflict, and the second changes nothing: ${expected.source}`, async () => {
      const world = createFakeWorld(dnsTopology)
      await injectFault(world, 'drill', one)
      const done = world.done.length
      await assert.rejects(injectFault(world, 'drill', other), (error) => {
        return error instanceof FaultImpossible && expected.test(error.message)
      })
      assert.deepEqual(
        world.done.slice(done).filter((call) => !call.startsWith('GET')),
        [],
      )
      assert.equal(world.ledger.length, 1)
    })

  void test('one of two concurrent conflicting faults is refused and leaves no ledger entry', async () => {
    const world = createFakeWorld()
    const results = await Promise.allSettled([
      injectFault(world, 'drill', small),
      injectFault(world, 'drill', powerLoss),
    ])
    assert.deepEqual(results.map(({ status }) => status).toSorted(), ['fulfilled', 'rejected'])
    assert.equal(world.ledger.length, 1)
  })

  void test('a fault is refused while its target is being healed', async (context) => {
    skipPauses(context)
    const world = createFakeWorld()
    const [entry] = await both(world, small)
    await world.gateway.wan({ method: 'POST', path: `/ledger/${entry?.id}/healing`, reply: anyReply, timeoutMs: 1 })
    await assert.rejects(injectFault(world, 'drill', big), /being healed and still claims controller\.c/)
  })

  void test('no fault conflicts with a partition, or with the same kind on another target', () => {
    for (const { kind, options } of allFaultExamples()) {
      const one = spec('one', { kind, ...options })
      const topology = kind === 'dns-fail' ? dnsTopology : defaultTopology
      assert.equal(conflictBetween(topology, one, spec('two', { kind: 'partition', target: 'region a' })), null, kind)
      if (one.target.includes('.b'))
        assert.equal(
          conflictBetween(
            topology,
            one,
            spec('two', { kind, ...options, target: one.target.replaceAll('.b', '.a').replaceAll('*', 'c') }),
          ),
          null,
          kind,
        )
    }
  })
})

const anyReply = z.unknown()

void describe('links', () => {
  const up = async (world: FakeWorld, from: string, to: string): Promise<boolean | undefined> =>
    (await world.wan.readLinksState()).effective.find((link) => link.from === from && link.to === to)?.up

  for (const order of [
    [0, 1],
    [1, 0],
  ] as const)
    void test(`links stay down until both a power loss and a partition are healed (in order ${order.join(', ')})`, async () => {
      const world = createFakeWorld()
      const entries = await both(
        world,
        powerLoss,
        spec('cut', { kind: 'partition', target: 'region c', flap: { down: '10s', up: '1s' } }),
      )
      const [first, second] = order.map((at) => entries[at])
      assert.ok(first && second)
      await healFault(world, first)
      assert.equal(await up(world, 'c', 'a'), false)
      await healFault(world, second)
      assert.equal(await up(world, 'c', 'a'), true)
    })
})
