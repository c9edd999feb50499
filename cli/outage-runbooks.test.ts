// The runbooks that are expected to fail, and their twins.
import './stacks.ts'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadRunbook } from '#harness/runbook/validate.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

const cures = {
  'backbone-loss': 'steering.fail-open=true',
  'blind-checker': 'steering.quorum=true',
  'empty-record': 'steering.negative-ttl=1s',
  'failover-overload': 'capacity=60/s',
  'region-flapping': 'steering.health-check.hold-down=10s',
}

async function behaviorOf(name: string, ...set: string[]): Promise<object> {
  const { runbook } = await loadRunbook(name, { set, canApprove: false })
  return { ...runbook, title: '', description: '', tags: [] }
}

for (const [name, cure] of Object.entries(cures))
  void test(`${name}-fixed differs from its outage only in ${cure}`, async () => {
    const fixed = await behaviorOf(`${name}-fixed`)
    assert.deepEqual(await behaviorOf(name, `topology.${cure}`), fixed)
    assert.notDeepEqual(await behaviorOf(name), fixed)
  })

void test('run --all skips the outages, but not their twins', async () => {
  const { stderr } = await firedrillInProcess('run', '--all', '--dry-run', '--topology', 'multi-writer')
  assert.deepEqual(stderr.match(/[\w-]+(?=: it is expected to fail)/g), Object.keys(cures))
  assert.doesNotMatch(stderr, /-fixed/)
})
