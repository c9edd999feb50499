// Runs an outage runbook and its twin. All pairs together would exceed the time limit of one test file.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { readLines } from '#harness/report/read-lines.ts'
import { type Journal, journal } from '#protocol/journal.ts'
import { type TimelineEvent, timelineEvent } from '#protocol/timeline.ts'
import { loadHostConfig } from '#runtime/config.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { removeWorld } from '#world/down.ts'
import { checkout } from '#world/host/checkout.ts'
import { assertPassed } from './assert-passed.ts'
import { firedrill } from './firedrill.ts'
import { testWorldName } from './world-name.ts'

export type Drill = Journal & { readonly timeline: readonly TimelineEvent[] }

const world = testWorldName('outage')

export async function drillInNewWorld(runbook: string, ...options: readonly string[]): Promise<Drill> {
  try {
    const { stdout, stderr } = await firedrill('run', runbook, '--world', world, '--json', ...options)
    assert.notEqual(stdout, '', stderr)
    const result = journal.parse(JSON.parse(stdout))
    const events = readLines(join(checkout, 'drills', result.drill, 'timeline.ndjson'), timelineEvent)
    return { ...result, timeline: await Array.fromAsync(events) }
  } finally {
    await removeWorld(dockerOf(loadHostConfig()), world)
  }
}

/** Asserts that the outage misses its RTO and shows its cause, and that the twin passes without that symptom. */
export async function assertCured(name: string, hasSymptom: (drill: Drill) => boolean): Promise<void> {
  const outage = await drillInNewWorld(name)
  assert.equal(outage.interruption, null)
  assert.equal(outage.objectives.find((each) => each.name === 'rto')?.status, 'missed')
  assert.ok(hasSymptom(outage), `${outage.drill} failed for another reason`)
  const fixed = await drillInNewWorld(`${name}-fixed`)
  assertPassed(fixed)
  assert.ok(!hasSymptom(fixed), `${fixed.drill} still has the symptom`)
}

export function eventsOf({ timeline }: Drill, kind: string, site: string): readonly TimelineEvent[] {
  return timeline.filter((each) => each.kind === kind && each.site === site)
}
