// The drills in test/runbooks/ exercise corner cases of the reference control plane.
import { test } from 'node:test'
import { builtInRunbooks } from '#plan/runbook/built-in.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { drillInNewWorld } from '#test/rigs/outage-pair.ts'

for (const [name, file] of builtInRunbooks())
  void test(`${name} passes`, async () => {
    assertPassed(await drillInNewWorld(file))
  })
