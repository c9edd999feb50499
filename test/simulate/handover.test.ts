// Failovers to a region whose app does not work.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Region } from '#schema/topology/sites.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { site, StoryWorld } from '#test/fixtures/story-world.ts'
import { loseRegion } from './faults/inject.ts'
import { scaleDown } from './operator.ts'
import type { Schedule } from './schedule.ts'

function setDown({ world }: StoryWorld, isDown: boolean, ...regions: readonly Region[]): void {
  for (const gate of world.lane.gates) if (regions.includes(gate.region)) gate.isAppDown = isDown
}

/** Loses region a. Region b is next in line, but its app is down. */
function failOver(options: Partial<Schedule>): StoryWorld {
  const story = StoryWorld.steady({ writeEveryMs: 1000, ...options })
  scaleDown(story.world, 0)
  setDown(story, true, b)
  story.run(25_000)
  loseRegion(story.world, site(a))
  return story
}

for (const [pattern, commit, withinMs] of [
  ['active-passive', 'quorum', 5000],
  ['warm-standby', 'async', 5000],
  ['pilot-light', 'quorum', 40_000],
  ['cold-standby', 'async', 45_000],
] as const)
  void test(`${pattern}: the next region takes over within ${withinMs} ms`, () => {
    const story = failOver({ pattern, commit })
    story.until('c to be primary', () => story.isPrimary(c), withinMs)
  })

void test('an app that needs 22 s to start causes no second failover', () => {
  const story = failOver({ pattern: 'pilot-light' })
  story.run(24_000)
  setDown(story, false, b)
  story.run(20_000)
  assert.deepEqual([story.record?.primary, story.record?.epoch], [b, 2])
})

void test('a crash loop moves the primary only once another app stays alive', () => {
  const story = failOver({ pattern: 'pilot-light' })
  const loop = (...regions: readonly Region[]): void => {
    for (let turn = 0; turn < 12; turn++) {
      setDown(story, turn % 2 === 0, ...regions)
      story.run(3000)
    }
  }
  // The first run of each app looks stable.
  loop(b, c)
  const epoch = story.record?.epoch
  loop(b, c)
  assert.equal(story.record?.epoch, epoch)
  const [looping, working] = story.isPrimary(b) ? [b, c] : [c, b]
  loop(looping)
  assert.ok(story.isPrimary(working))
})
