import '#cli/register.ts'
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { methodLeaves } from '#schema/runbook/runbook-steps.ts'
import { kindOf } from '#schema/runbook/titles.ts'
import { threeRegions, writeProject } from '#test/fixtures/compose-project.ts'
import { loadTopology } from '../topology/topology-file.ts'
import { casesOf } from './cases.ts'
import { loadRunbooks } from './validate.ts'

const lose = { fault: { id: 'loss', kind: 'power-loss', target: 'region east', permanent: true } }
const restore = { exec: { in: 'db2', command: 'restore', restore: true } }
const start = { start: { services: ['db2'] } }
const method = [
  { hold: '5s' },
  lose,
  { hold: '1s' },
  restore,
  start,
  { 'wait-for': { event: 'steady' } },
  { hold: '9s' },
]

async function load(context: TestContext, keys: object, set: readonly string[] = []) {
  const runbook = { title: 'Restore', objectives: { rpo: '20s' }, load: { rate: '50/s' }, method, ...keys }
  const files = { 'topology.yaml': `${threeRegions}dormant: [db2, db3]`, 'drill.yaml': JSON.stringify(runbook) }
  const folder = writeProject(context, files)
  const topology = await loadTopology(join(folder, 'topology.yaml'))
  return loadRunbooks([join(folder, 'drill.yaml')], { set, canApprove: false, topology })
}

test('a restore runs first at rest, without the steps that only serve the load', async (context) => {
  const { runbook } = (await load(context, {}, ['method[0].hold=70s'])).valid[0]!
  const [atRest, underLoad] = casesOf(runbook)
  assert.deepEqual([atRest!.name, underLoad!.name], ['at-rest', 'under-load'])
  const taken = methodLeaves(atRest!.runbook).filter(({ step }) => step.skipped === undefined)
  assert.deepEqual(
    taken.map(({ at, step }) => `${at} ${kindOf(step)}`),
    ['method[1] fault', 'method[2] hold', 'method[3] exec', 'method[4] start'],
  )
  assert.deepEqual(underLoad!.runbook.method, runbook.method)
  assert.equal(runbook.method[0]!.hold, 70_000)
})

test('a runbook can decline the case, and cannot ask for it without a recovery', async (context) => {
  assert.equal((await load(context, { 'at-rest': false })).valid[0]!.runbook.cases, undefined)
  const pause = { fault: { id: 'pause', kind: 'container-pause', target: 'db1' } }
  const { problems } = await load(context, { 'at-rest': true, method: [pause, { heal: 'pause' }] })
  assert.match(problems.join(), /at-rest: only a restore of your own stack, or a failover/)
})
