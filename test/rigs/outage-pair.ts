// Runs an outage runbook and its twin. All pairs together would exceed the time limit of one test file.
import assert from 'node:assert/strict'
import { type Journal, journal } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { loadHostConfig } from '#runtime/config.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { removeWorld } from '#world/down.ts'
import { assertPassed } from './assert-passed.ts'
import { firedrill } from './firedrill.ts'
import { testWorldName } from './world-name.ts'

const world = testWorldName('outage')

export async function drillInNewWorld(runbook: string): Promise<Journal> {
  try {
    const { stdout, stderr } = await firedrill('run', runbook, '--world', world, '--json')
    assert.notEqual(stdout, '', stderr)
    return journal.parse(JSON.parse(stdout))
  } finally {
    await removeWorld(dockerOf(loadHostConfig()), world)
  }
}

/** Asserts that the outage misses its RTO and shows its cause, and that the twin passes without that symptom. */
export async function assertCured(name: string, hasSymptom: (drill: Journal) => boolean): Promise<void> {
  const outage = await drillInNewWorld(name)
  assert.equal(outage.interruption, null)
  assert.equal(outage.objectives.find((each) => each.name === 'rto')?.status, 'missed')
  assert.ok(hasSymptom(outage), `${outage.drill} failed for another reason`)
  const fixed = await drillInNewWorld(`${name}-fixed`)
  assertPassed(fixed)
  assert.ok(!hasSymptom(fixed), `${fixed.drill} still has the symptom`)
}

export function eventsOf({ timeline }: Journal, kind: string, site: string): readonly TimelineEvent[] {
  return timeline.filter((each) => each.kind === kind && each.site === site)
}
