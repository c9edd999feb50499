import assert from 'node:assert/strict'
import { test } from 'node:test'
import { load } from '#test/fixtures/simulated-world.ts'
import { alertLeaves } from './runbook-steps.ts'

const fault = { id: 'kill', kind: 'container-kill', target: 'db1' }
const kill = { fault }
const probe = { 'wait-for': { http: { url: 'http://monitor/alerts' }, within: '10s' } }
const script = { exec: { in: 'db2', command: 'promote' } }
const waitFor = (event: string) => ({ 'wait-for': { event, within: '10s' } })

for (const [situation, fields, expected] of [
  ['after a fault', { method: [kill, { hold: '1s' }, waitFor('suspected'), probe] }, ['method[3]']],
  ['beside a fault', { method: [{ parallel: [kill, probe] }] }, ['method[0].parallel[1]']],
  ['before a fault', { method: [probe, kill] }, []],
  ['after a command', { method: [kill, script, probe] }, []],
  ['after a command beside a fault', { method: [{ parallel: [[script, probe], kill] }] }, []],
  ['after a heal', { method: [kill, { heal: 'kill' }, probe] }, []],
  ['after a wait for the recovery', { method: [kill, waitFor('failover-complete'), probe] }, []],
  ['after a fault that is waited out', { method: [{ fault: { ...fault, for: '5s', 'wait-out': true } }, probe] }, []],
  ['after a background fault', { method: [{ fault: { ...fault, background: true } }, probe] }, []],
  ['that verifies a worker', { method: [kill, { ...probe, verifies: 'db2' }] }, []],
  ['that is skipped', { method: [kill, { ...probe, skipped: 'unsupported' }] }, []],
  ['before the first command of a plan', { method: [kill], failover: [probe, script, probe] }, ['failover[0]']],
] as const)
  void test(`a probe ${situation} is ${expected.length === 0 ? 'no' : 'an'} alert`, () => {
    assert.deepEqual(
      alertLeaves(load(fields).runbook).map(({ at }) => at),
      expected,
    )
  })
