import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { steeringModes } from '#schema/steering/settings.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { drillInNewWorld } from '#test/rigs/outage-pair.ts'

const runbook = join(import.meta.dirname, 'steering-without-controllers.yaml')

for (const mode of steeringModes)
  void test(`${mode} keeps steering while all controllers and etcd are dead`, async () => {
    const drill = await drillInNewWorld(runbook, '--set', `topology.steering=${mode}`)
    assertPassed(drill)
    assert.ok(drill.timeline.some(({ kind }) => kind === 'region-down' || kind === 'route-moved'))
  })
