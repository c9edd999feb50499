import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { site, StoryWorld } from '#test/fixtures/story-world.ts'
import { cutLinks } from './faults/inject.ts'
import { partitionLinks } from './faults/sides.ts'
import { Transaction } from './models/transaction.ts'
import { obstacles, runPlannedMove } from './planned-move.ts'

// With some seeds, a randomly stuck walreceiver aborts the last move too.
const worlds = { quorum: { seed: 2 }, async: { commit: 'async' }, pair: { hasWitness: true } } as const
const switchover = { kind: 'switchover', to: site(b) } as const

for (const [name, options] of Object.entries(worlds))
  test(`${name}: each obstacle refuses or aborts a switchover without a failed request, and a later one completes`, () => {
    const story = StoryWorld.steady(options)
    for (const obstacle of obstacles) {
      // Replay that has only just stopped is not behind yet.
      if (obstacle !== 'link-degrade replication')
        assert.equal(runPlannedMove(story.world, site(b), obstacle, false), 'refused', obstacle)
      assert.equal(runPlannedMove(story.world, site(b), obstacle, true), 'aborted', obstacle)
    }
    assert.equal(runPlannedMove(story.world, site(b), null, false), 'completed')
  })

for (const fault of ['container-kill postgres', 'container-pause postgres'] as const)
  test(`${fault} on the target after the claim aborts a switchover without a failed request`, () => {
    assert.equal(runPlannedMove(StoryWorld.steady().world, site(b), fault, true), 'aborted')
  })

const refusals: readonly (readonly [RegExp, (story: StoryWorld) => unknown])[] = [
  [
    /gate of a cannot reach the gate of b/,
    ({ world }) => cutLinks(world, partitionLinks.pair(site(a), site(b)), 'app'),
  ],
  [
    /a quorum .* needs 2/,
    ({ world }) => [2, 3].map((other) => cutLinks(world, partitionLinks.pair(site(b), other), 'replication')),
  ],
  [/b did not replay/, (story) => (story.node(b).postgres.replayPausedUntilMs = story.now + 10_000)],
]
for (const [reason, cause] of refusals)
  test(`refuses a switchover: ${reason.source}`, () => {
    const story = StoryWorld.steady({ regionCount: 4, clockPpm: [0, 0, 0, 0], clockOriginMs: [0, 0, 0, 0] })
    cause(story)
    story.run(1000)
    story.sendCommand(b, switchover)
    story.until('a reply', () => story.answers.length > 0)
    assert.equal(story.answers[0]?.outcome, 'refused')
    assert.match(story.answers[0].reason, reason)
  })

test('a forced switchover continues as a failover if the drain is blocked', () => {
  const story = StoryWorld.steady()
  void new Transaction(story.node(a).postgres)
  story.sendCommand(b, { ...switchover, force: true })
  story.until('a new epoch', () => story.record?.state === 'active' && story.record.epoch === 2)
  assert.match(story.transcript(), /switchover-forced/)
})

for (const effect of ['check', 'claim', 'prepare', 'drain', 'abandon'] as const)
  test(`all nodes return to one epoch if the controller crashes at the ${effect} of a blocked switchover`, () => {
    const story = StoryWorld.steady()
    const { world } = story
    world.lane.when('claiming', () => void new Transaction(story.node(a).postgres))
    story.before(effect, () => world.timeline.at(1, () => world.kill('controller', site(b))))
    story.sendCommand(b, switchover)
    story.run(15_000)
    assert.equal(story.record?.state, 'active')
    for (const region of [a, b, c]) assert.equal(story.node(region).status().promised, story.record.epoch)
    assert.ok(world.lane.checker.acks.some(({ sentMs }) => sentMs > story.now - 1000))
  })

test('async: an abort after a slow preparation comes before the permit of the old primary expires', () => {
  const story = StoryWorld.steady({ commit: 'async' })
  story.before('prepare', () => void Object.defineProperty(story.node(c), 'isStreaming', { value: false }))
  assert.equal(runPlannedMove(story.world, site(b), 'link-degrade replication', true), 'aborted')
})

test('no obstacle is injected into a target that has become the primary', () => {
  const story = StoryWorld.steady({ seed: 2 })
  story.sendCommand(b, switchover)
  assert.equal(runPlannedMove(story.world, site(b), 'container-pause gate', false), undefined)
})
