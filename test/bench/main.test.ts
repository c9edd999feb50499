import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'

for (const [line, expected] of [
  ['watchdog --kind luck', /unknown fault kind "luck".*list faults/],
  ['luck', /Allowed choices/],
  ['scale --regions 1,8', /--regions must be an integer from 1 to 7/],
  ['steady --set commit=async', /--set applies only to scale/],
  ['footprint --out /dev/null/results', /cannot write results/],
  ['restore --out /dev/null/results', /cannot write results/],
] as const)
  void test(`"${line}" is rejected before a world is started`, () => {
    const argv = [`${import.meta.dirname}/main.ts`, ...line.split(' ')]
    const { status, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' })
    assert.match(stderr, expected)
    assert.equal(status, 3)
  })
