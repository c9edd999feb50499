// The main stories as text transcripts: what each process saw and decided, and when. Update with --test-update-snapshots.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { suite, test, type TestContext } from 'node:test'
import { timings } from '#orchestrator/controller/core/settings.ts'
import type { Region } from '#protocol/sites.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { site, StoryWorld } from '#test/fixtures/story-world.ts'
import { cut, inject, loseRegion, type Heal } from './faults/inject.ts'
import type { Fault } from './faults/kinds.ts'
import { sidesOf } from './faults/sides.ts'

const all: readonly Region[] = [a, b, c]

const fault: Fault = {
  kind: 'power-loss',
  aim: 'site',
  begin: { atMs: 0, phase: null, delayMs: 0 },
  forMs: 0,
  site: 0,
  other: 0,
  group: [],
  linkClass: null,
  trouble: { loss: 0, delayMs: 0, jitterMs: 0, duplicates: 0 },
  amountMs: 0,
  variant: false,
}

function matches(context: TestContext, name: string, text: string): void {
  context.assert.fileSnapshot(`${text}\n`, join(import.meta.dirname, 'transcripts', `${name}.txt`), {
    serializers: [(value: string) => value],
  })
}

function lose({ world }: StoryWorld, region: Region): Heal {
  return loseRegion(world, site(region))
}

function loseDisk(story: StoryWorld, region: Region): void {
  story.node(region).loseDisk()
  story.world.start('postgres', site(region))
}

suite('stories of the control plane', () => {
  test('first start: home takes epoch 1, nothing else happens for a minute', (context) => {
    const story = new StoryWorld()
    story.run(60_000)
    assert.equal(story.record?.epoch, 1)
    assert.ok(story.isPrimary(a))
    matches(context, 'first-start', story.transcript())
  })

  for (const [lost, epochs] of [
    [a, [2, 1]],
    [b, [1, 2]],
  ] as const)
    test(`two data sets: losing ${lost} moves only the one at home there, and costs etcd no election`, () => {
      const story = StoryWorld.steady({ dataSetCount: 2 })
      const { lanes, etcd } = story.world
      assert.equal(etcd.leader, c)
      const lostMs = story.now
      lose(story, lost)
      story.run(5000)
      assert.deepEqual(
        lanes.map(({ record }) => record?.epoch),
        epochs,
      )
      for (const { checker } of lanes) assert.ok(checker.acks.some(({ sentMs }) => sentMs > lostMs))
      assert.equal(etcd.leader, c)
    })

  test('first start: home is waited for, also if the other two nodes are quicker', () => {
    for (const commit of ['quorum', 'async'] as const) {
      const story = new StoryWorld({ commit })
      story.node(a).postgres.slowDiskMs = 300
      story.until('a first epoch', () => story.record?.state === 'active')
      assert.ok(story.isPrimary(a), story.transcript())
    }
  })

  test('first start: home is waited for, also if its node is seen long after the other two', () => {
    const story = new StoryWorld()
    const heal = lose(story, a)
    story.run(8000)
    assert.doesNotMatch(story.transcript(), /epoch-taken/)
    heal()
    story.until('a first epoch', () => story.record?.state === 'active')
    assert.ok(story.isPrimary(a), story.transcript())
    assert.doesNotMatch(story.transcript(), /it counts for nothing/)
  })

  test('first start: a home that does not come at all is not waited for for ever', () => {
    const story = new StoryWorld()
    lose(story, a)
    story.until('a first epoch', () => story.record?.state === 'active', timings.firstStartHomeMs + 20_000)
    assert.ok(story.isPrimary(b), story.transcript())
  })

  test('a standby that lost its disk has no vote, and is copied in full', () => {
    const story = StoryWorld.steady()
    assert.ok(all.every((region) => story.node(region).isConsistent))
    // With b as it is nobody may be promoted; c alone is no majority.
    loseDisk(story, b)
    const heal = lose(story, a)
    story.run(10_000)
    assert.equal(story.record?.state, 'claimed', story.transcript())
    assert.match(story.transcript(), /b promised epoch \d+.*what the lost one held is missing: it counts for nothing/)
    heal()
    story.until('somebody primary', () => story.record?.state === 'active' && story.record.epoch > 1)
    story.until('b complete', () => story.node(b).isConsistent && story.node(b).isStreaming)
  })

  test('all disks lost: nobody is promoted until an operator accepts by name what is gone', () => {
    const story = StoryWorld.steady()
    for (const region of all) loseDisk(story, region)
    story.run(10_000)
    assert.equal(story.record?.state, 'claimed', story.transcript())
    assert.match(story.transcript(), /refused: nobody is promoted: the disk of [abc], [abc], [abc] is lost/)
    for (const region of all) story.order(region, { kind: 'failover', to: null, acceptDataLoss: true })
    story.until('somebody primary', () => story.record?.state === 'active')
    assert.match(story.transcript(), /that what only they held is gone was accepted by name/)
    story.until('all complete', () => all.every((region) => story.node(region).isConsistent))
  })

  test('the primary region is lost; it comes back as a standby; failback', (context) => {
    // Seed 1 draws a promotion that takes a second.
    const story = StoryWorld.steady({ seed: 2 })
    const startMs = story.now
    const heal = lose(story, a)
    story.until('b primary', () => story.isPrimary(b), 3000)
    story.run(3000)
    assert.ok(story.firstAckMs(startMs, 1) < 1500, story.transcript(startMs))
    heal()
    story.until('a at work again', () => story.node(a).isStreaming && !story.world.isReturning(site(a)))
    story.run(1000)
    story.order(a, { kind: 'switchover', to: site(a) })
    story.until('the failback done', () => story.answers.length > 0)
    story.run(3000)
    assert.deepEqual(
      story.answers.map((each) => each.done),
      [true],
    )
    assert.ok(story.isPrimary(a))
    assert.equal(story.record?.epoch, 3)
    matches(context, 'region-loss', story.transcript(startMs))
  })

  test("etcd's leader leaves the primary's region, and goes to a region that came back only after it has settled", () => {
    const story = StoryWorld.steady()
    const { etcd } = story.world
    assert.equal(etcd.leader, 'b')
    const heal = lose(story, a)
    story.until('b primary', () => story.isPrimary(b), 3000)
    story.until('the leader out of b', () => etcd.leader === c)
    heal()
    story.until('a streaming again', () => story.node(a).isStreaming)
    story.run(5000)
    assert.equal(etcd.leader, 'c')
    story.until('the leader in the first candidate', () => etcd.leader === a)
  })

  test('Postgres of the primary crashes, its agent says so at once', (context) => {
    // With seed 1 the walreceiver of b hangs for a second.
    const story = StoryWorld.steady({ seed: 2 })
    const startMs = story.now
    story.node(a).crashPostgres()
    story.until('a new primary', () => story.record?.epoch === 2 && story.record.state === 'active', 3000)
    story.run(4000)
    assert.ok(story.firstAckMs(startMs, 1) < 1200, story.transcript(startMs))
    matches(context, 'postgres-crash', story.transcript(startMs))
  })

  test('a planned switchover to b', (context) => {
    const story = StoryWorld.steady()
    const startMs = story.now
    const notDone = (): number => story.world.lane.areas.reduce((sum, each) => sum + each.failed + each.unknown, 0)
    const before = notDone()
    story.order(b, { kind: 'switchover', to: site(b) })
    story.until('b primary', () => story.isPrimary(b), 3000)
    story.run(4000)
    assert.deepEqual(
      story.answers.map((each) => each.done),
      [true],
    )
    // A drain taken back before the old primary's app has word of the new epoch would open its door to writes again.
    assert.ok(!story.effects.some(({ effect }) => effect.kind === 'undrain'))
    assert.ok(!story.world.lane.gates.some((each) => each.isDraining))
    assert.equal(notDone(), before)
    matches(context, 'switchover', story.transcript(startMs))
  })

  test('two regions and a witness: the fence device is asked once a region is lost, and a dead app moves the role', () => {
    const lost = StoryWorld.steady({ hasWitness: true, commit: 'async' })
    lose(lost, a)
    lost.until('b primary', () => lost.isPrimary(b), 3000)
    assert.deepEqual(lost.world.fence.fenced, [a])
    const ill = StoryWorld.steady({ hasWitness: true, commit: 'async' })
    ill.world.lane.gates[site(a)]?.process.kill()
    ill.until('b primary', () => ill.isPrimary(b), 2 * timings.unwellMs)
  })

  test('two regions and a witness, commit: quorum: either can be lost, and both hold every write again once it is back', () => {
    const story = StoryWorld.steady({ hasWitness: true })
    const isTogether = (): boolean => story.record?.state === 'active' && story.record.alone === null
    story.until('both confirm', isTogether)
    for (const [gone, left] of [
      [b, a],
      [a, b],
    ] as const) {
      const lostMs = story.now
      const heal = lose(story, gone)
      const isAcked = (): boolean => (story.world.lane.checker.acks.at(-1)?.sentMs ?? 0) > lostMs
      story.until(`${left} commits alone`, () => story.record?.alone === left && isAcked(), 3000)
      assert.ok(story.isPrimary(left))
      heal()
      story.until('both confirm again', isTogether)
      // Its controller starts after its Postgres.
      story.run(6000)
    }
    assert.equal(story.record?.epoch, 2)
  })

  test("two regions: etcd's leader stays with a witness whose controller is down, so a cut between them stops no writes", () => {
    const story = StoryWorld.steady({ hasWitness: true })
    const { world } = story
    world.kill('controller', site(c))
    story.run(15_000)
    const cutMs = story.now
    cut(world, sidesOf.pair(site(a), site(b)), null)
    story.until('an acked write', () => world.lane.checker.acks.some(({ sentMs }) => sentMs > cutMs), 3000)
    assert.equal(world.etcd.leader, c)
  })

  for (const regionCount of [4, 5])
    test(`of ${regionCount} regions as many are lost as may be: a planned switchover fails no write`, () => {
      const story = StoryWorld.steady({ regionCount })
      for (let lost = 3; lost < regionCount; lost += 1) loseRegion(story.world, lost)
      story.run(8000)
      const notDone = (): number => story.world.lane.areas.reduce((sum, each) => sum + each.failed + each.unknown, 0)
      const before = notDone()
      story.order(b, { kind: 'switchover', to: site(b) })
      story.until('b primary', () => story.isPrimary(b), 3000)
      story.run(4000)
      assert.equal(notDone(), before, story.transcript())
    })

  test('a switchover whose target dies, or loses its disk, right after the drain: the third node, attached to it, is asked itself', () => {
    for (const strike of [(story: StoryWorld) => story.node(b).kill(), (story: StoryWorld) => loseDisk(story, b)]) {
      const story = StoryWorld.steady()
      story.order(b, { kind: 'switchover', to: site(b) })
      story.before('promise', () => strike(story))
      story.until('a primary in another region', () => story.record?.epoch === 2 && story.record.state === 'active')
      assert.ok(!story.isPrimary(b))
    }
  })

  test('the owner restarts while Postgres is well: a new epoch for the same region, no amnesia', (context) => {
    const story = StoryWorld.steady()
    const startMs = story.now
    story.world.start('controller', site(a))
    story.until('a fresh epoch', () => story.record?.epoch === 2 && story.record.state === 'active', 5000)
    story.run(3000)
    assert.ok(story.isPrimary(a))
    assert.equal(story.record?.epoch, 2)
    matches(context, 'controller-restart', story.transcript(startMs))
  })

  test('the control links of a are cut, Postgres and app live: failover without a second primary', () => {
    // With seed 1 the walreceiver of b hangs, so a is part of the majority and is rightly promoted again.
    const story = StoryWorld.steady({ seed: 2 })
    inject(story.world, { ...fault, kind: 'partition class', linkClass: 'control' })
    story.until('a new primary', () => story.record?.epoch === 2 && story.record.state === 'active', 8000)
    story.run(2000)
    assert.notEqual(story.record?.primary, 'a')
    // That no ack of epoch 1 comes after the first one of epoch 2 is one of the invariants.
    assert.ok(story.world.lane.checker.acks.some((each) => each.epoch === 2))
  })

  test('all controllers and etcd die, then Postgres of a; when they are back, service returns by itself', () => {
    const story = StoryWorld.steady()
    const { acks } = story.world.lane.checker
    for (const region of all) {
      story.world.lane.controllers[site(region)]?.process.kill()
      story.world.members[site(region)]?.kill()
    }
    const before = acks.length
    story.run(3000)
    assert.ok(acks.length > before + 50, 'writes go on without controllers')
    story.node(a).crashPostgres()
    story.run(500)
    const stopped = acks.length
    story.run(3000)
    assert.equal(acks.length, stopped, 'nothing is acked without a primary')
    for (const region of all) {
      story.world.start('etcd', site(region))
      story.world.start('controller', site(region))
    }
    story.until('service', () => acks.length > stopped, 15_000)
    assert.ok((story.record?.epoch ?? 0) > 1)
  })

  test('a frozen primary region that thaws holds nothing any more', () => {
    const story = StoryWorld.steady()
    const heal = inject(story.world, { ...fault, kind: 'region-freeze' })
    story.until('b primary', () => story.isPrimary(b), 5000)
    story.run(2000)
    heal()
    story.run(8000)
    assert.equal(story.record?.epoch, 2)
    assert.ok(story.node(a).isStreaming)
    assert.equal(story.world.lane.controllers[site(a)]?.state.hold, null)
  })

  test('an ordered failover that no majority of consistent nodes could follow is refused, and the primary goes on', () => {
    const story = StoryWorld.steady()
    lose(story, c)
    loseDisk(story, b)
    story.run(1000)
    assert.ok(!story.node(b).isConsistent)
    story.order(a, { kind: 'failover', to: null, acceptDataLoss: false })
    story.run(100)
    assert.deepEqual(
      story.answers.map(({ done, reason }) => ({ done, reason })),
      [
        {
          done: false,
          reason:
            'of 3 nodes only that of a is consistent and reachable (the disk of b is lost), so no majority could promise; the present epoch stays',
        },
      ],
    )
    story.until('b complete', () => story.node(b).isConsistent && story.node(b).isStreaming)
    const startMs = story.now
    story.run(1000)
    assert.equal(story.record?.epoch, 1)
    assert.ok(story.world.lane.checker.acks.some((each) => each.ackedMs > startMs && each.epoch === 1))
    story.order(b, { kind: 'failover', to: null, acceptDataLoss: false })
    story.until('the failover done', () => story.answers.length > 1)
    assert.deepEqual(story.answers.at(-1)?.done, true)
  })

  test('commit: async: a lagging candidate is refused by the gate until the operator accepts the loss', () => {
    const story = StoryWorld.steady({ commit: 'async', maxLossMs: 500 })
    for (const region of [b, c]) story.node(region).kill()
    story.run(4000)
    lose(story, a)
    for (const region of [b, c]) story.world.start('postgres', site(region))
    story.until('a refusal', () => / refused: /.test(story.transcript()), 15_000)
    story.run(5000)
    assert.equal(story.record?.state, 'claimed')
    const { owner } = story.record
    story.order(owner, { kind: 'failover', to: null, acceptDataLoss: true })
    story.until('a new primary', () => story.record?.state === 'active', 5000)
  })

  test('after many epochs the record still tells the whole history, and nobody is rewound', () => {
    const story = StoryWorld.steady()
    for (let round = 0; round < 8; round += 1) {
      const to = round % 2 === 0 ? b : a
      story.order(to, { kind: 'switchover', to: site(to) })
      story.until(`switchover ${round} done`, () => story.answers.length > round, 10_000)
      story.run(6000)
    }
    assert.deepEqual(
      story.record?.history.map((each) => each.epoch),
      [1, 2, 3, 4, 5, 6, 7, 8, 9],
    )
    assert.doesNotMatch(story.transcript(), /by way of (rewind|basebackup)/)
    const prepared = story.effects.filter(({ effect }) => effect.kind === 'prepare')
    const last = prepared.at(-1)?.effect
    assert.ok(last?.kind === 'prepare')
    assert.equal(last.history[0]?.epoch, 1)
  })

  test('a compare-and-swap whose answer is lost counts as not ours: a fresh epoch', () => {
    const story = StoryWorld.steady()
    story.before('claim', () => (story.world.etcd.losesAnswers = 1))
    lose(story, a)
    story.until('a new primary', () => story.record?.state === 'active' && !story.isPrimary(a), 10_000)
    assert.ok((story.record?.epoch ?? 0) >= 3, 'epoch 2 was left alone')
    assert.ok(!story.effects.some(({ effect }) => effect.kind === 'promote' && effect.fence.claim.epoch === 2))
  })

  test('commit: async: a primary whose disk is lost right before the drain is not drained: the gate judges what went with the disk', () => {
    const story = StoryWorld.steady({ commit: 'async' })
    story.order(b, { kind: 'switchover', to: site(b) })
    // The third node does not answer: the disk that took its place has time to come up before the drain.
    story.before('prepare', () => {
      story.node(c).process.freeze()
      loseDisk(story, a)
    })
    story.until('the end of the drain', () => / controller b: (drained|switchover-forced)/.test(story.transcript()))
    assert.match(story.transcript(), /switchover-forced: the app of a was not drained/)
  })

  test('commit: async: a region that was cut off gets no link back while a permit of its own controller may be valid', () => {
    const story = StoryWorld.steady({ commit: 'async' })
    const cutMs = story.now
    inject(story.world, { ...fault, kind: 'partition region' })
    const isLifted = (): boolean => story.effects.some(({ effect }) => effect.kind === 'unfence' && effect.region === a)
    story.until('the links of a to be given back', isLifted)
    const permits = story.effects.filter(({ by, effect }) => by === a && effect.kind === 'permit')
    assert.ok((permits.at(-1)?.atMs ?? 0) + timings.permitValidMs <= story.now)
    assert.ok(story.now - cutMs > timings.leaseTtlMs)
  })

  test('commit: async: writes go on while holder and primary are 0.9 s apart: permits come in time, however long each is on its way', () => {
    const story = StoryWorld.steady({ commit: 'async' })
    story.order(b, { kind: 'switchover', to: site(c) })
    story.until('c primary', () => story.isPrimary(c) && story.record?.owner === b)
    const far = { loss: 0, delayMs: 900, jitterMs: 0, duplicates: 0 }
    story.world.network.trouble(site(b), site(c), far)
    story.world.network.trouble(site(c), site(b), far)
    story.run(5000)
    const epoch = story.record?.epoch
    const fromMs = story.now
    story.run(15_000)
    const acked = story.world.lane.checker.acks.map(({ ackedMs }) => ackedMs).filter((ms) => ms > fromMs)
    const longestGapMs = Math.max(...[...acked, story.now].map((ms, index) => ms - (acked[index - 1] ?? fromMs)))
    assert.ok(longestGapMs < 1500, `expected acks all the time, saw none for ${longestGapMs} ms`)
    assert.equal(story.record?.epoch, epoch)
  })

  test('commit: async: a region that an earlier epoch cut off gets its links back from whoever holds the next one', () => {
    const story = StoryWorld.steady({ commit: 'async', acceptDataLoss: true })
    lose(story, a)
    story.until('b primary', () => story.isPrimary(b))
    story.world.start('controller', site(b))
    story.until('another epoch', () => (story.record?.epoch ?? 0) > 2 && story.record?.state === 'active')
    const epoch = story.record?.epoch
    story.until('the links of a to be given back', () =>
      story.effects.some(
        ({ effect }) => effect.kind === 'unfence' && effect.region === a && effect.claim.epoch === epoch,
      ),
    )
  })
})
