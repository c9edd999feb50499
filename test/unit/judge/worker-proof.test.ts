// The successor of a worker is verified only by the workload's effect, or by a step that names it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import type { DrillRecord, ExecutedStep } from '#judge/measure/record.ts'
import { findUnprovenWorkers } from '#judge/measure/state/worker-proof.ts'
import { commandStepKind } from '#schema/record/timeline.ts'
import { measure } from '#test/fixtures/measure.ts'
import { accepting, moved } from '#test/fixtures/rules/parts.ts'
import { at, withEffects, withEvidence, withRunbook, withStep, withTopology } from '#test/fixtures/rules/records.ts'
import { application } from '#test/fixtures/rules/services.ts'
import { worker } from '#test/fixtures/rules/state.ts'

type Traffic = Parameters<typeof application>[0]

const polls = () => 40
const never = () => 0
const sinceMove = (second: number) => (second > 30 ? 40 : 0)

/** The failover lasts from 10 s to 30 s. Step 0 precedes it, and step 4 follows it. */
const failedOver = withTopology(withStep(moved(worker), 2, { action: 'failover' }), {
  standbyServices: { worker: 'worker-b', mailer: 'mailer-b' },
  possibleWorkers: ['worker'],
})
const withJobs = withEffects(failedOver, (sentS) => sentS + 1)

function drillOf(base: DrillRecord, traffic: Traffic = {}): DrillRecord {
  return application({ 'worker-b>db': polls, ...traffic }, {}, { base })
}

function withVerifyingStep(index: number, verifies: string, outcome: Partial<ExecutedStep> = {}): DrillRecord {
  const { method } = failedOver.runbook
  const record = withRunbook(failedOver, { method: method.with(index, { ...method[index], verifies }) })
  return withStep(record, index, outcome)
}

function withVerifyingPlan(outcome: object): DrillRecord {
  const detail = { phase: 'exec', at: 'failover[0]', title: 'Check the jobs', fromNs: '0', ...outcome }
  const ended = { ...failedOver.events[0]!, atNs: at(29), kind: commandStepKind, detail }
  return { ...withRunbook(failedOver, { failover: [{ verifies: 'worker' }] }), events: [...failedOver.events, ended] }
}

/** Replaces the calls of the worker and its successor. */
function withWorkerCalling(callee: string | undefined, base: DrillRecord): DrillRecord {
  const record = drillOf(base, { 'worker>metrics': polls, 'worker-b>metrics': sinceMove })
  const traffic = record.evidence.traffic!.map(({ caller, flows, ...rest }) => ({
    ...rest,
    caller,
    flows: flows.filter((flow) => !caller.startsWith('worker') || flow.callee === callee),
  }))
  return withEvidence(record, { traffic })
}

const rowOf = (record: DrillRecord) => measure(record).state!.rows.find(({ location }) => location === 'worker')!

const withRival = drillOf(withJobs, { 'mailer>db': polls })

const proven: readonly (readonly [string, DrillRecord, string])[] = [
  ['the effect', drillOf(withJobs), 'worker-b produces the effect'],
  ['the effect, if the other worker only sends metrics', drillOf(withJobs, { 'mailer>metrics': polls }), 'the effect'],
  ['a step after the failover', drillOf(withVerifyingStep(4, 'worker')), 'a step verified worker-b'],
  ['a step that names its successor', drillOf(withVerifyingStep(4, 'worker-b')), 'a step verified'],
  ['a step of the recovery plan', drillOf(withVerifyingPlan({})), 'a step verified'],
]
for (const [title, record, expected] of proven)
  void test(`a worker is verified by ${title}`, () => {
    const { state, evidence } = rowOf(record)
    assert.equal(state, 'verified', evidence)
    assert.match(evidence, new RegExp(expected))
  })

const tooEarlyOrFailed = 'its step did not succeed after it had taken over'
const unproven: readonly (readonly [string, DrillRecord, string])[] = [
  ['it only polls', drillOf(failedOver), 'no step verifies it, and the workload has no "effect"'],
  ['it only sends metrics', withWorkerCalling('metrics', failedOver), 'no step verifies it'],
  ['it only sends metrics, beside an effect', withWorkerCalling('metrics', withJobs), 'worker fetched no jobs'],
  ['it does nothing during the drill', withWorkerCalling(undefined, failedOver), 'no step verifies it'],
  ['another worker may produce the effect', withRival, 'mailer may produce the effect'],
  ['no new write has its effect', drillOf(withEffects(failedOver, () => Infinity)), 'no new write had its effect'],
  ['the step names another service', drillOf(withVerifyingStep(4, 'web')), 'no step verifies it'],
  ['the step precedes the failover', drillOf(withVerifyingStep(0, 'worker')), tooEarlyOrFailed],
  ['the step fails', drillOf(withVerifyingStep(4, 'worker', { failed: 'exit code 1' })), tooEarlyOrFailed],
  ['the step is skipped', drillOf(withVerifyingStep(4, 'worker', { skipped: 'unsupported' })), tooEarlyOrFailed],
  ['the step of the plan fails', drillOf(withVerifyingPlan({ failed: 'exit code 1' })), tooEarlyOrFailed],
  [
    'it stops using its database, despite a step',
    drillOf(withVerifyingStep(4, 'worker'), { 'worker-b>db': never }),
    'worker kept using db before the move',
  ],
]
for (const [title, record, expected] of unproven)
  void test(`a worker is unverified if ${title}`, () => {
    const { state, evidence } = rowOf(record)
    assert.equal(state, 'unverified', evidence)
    assert.match(evidence, new RegExp(expected))
  })

void test('the block offers a step, and an entry that settles the worker', () => {
  const record = drillOf(failedOver)
  const { block } = measure(record).state!
  const { accept } = parse(block) as { accept: { parts: string[] } }
  assert.equal(rowOf(accepting(record, ...accept.parts)).state, 'accepted')

  const uncommented = [...block.matchAll(/^ *# {3}(.*)/gm)].map(([, line]) => line).join('\n')
  assert.partialDeepStrictEqual(parse(uncommented), [{ verifies: 'worker', exec: { in: 'SERVICE' } }])
})

void test('names the workers without a proof, with and without recorded activity', () => {
  assert.deepEqual(findUnprovenWorkers(drillOf(failedOver)), ['worker'])
  assert.deepEqual(findUnprovenWorkers(failedOver), ['worker'])
  assert.deepEqual(findUnprovenWorkers(withVerifyingPlan({})), [])
  assert.deepEqual(findUnprovenWorkers(withJobs), [])
  assert.deepEqual(findUnprovenWorkers(drillOf(withJobs)), [])
  assert.deepEqual(findUnprovenWorkers(withRival), ['worker', 'mailer'])
})

void test('a service that requests reach needs no proof', () => {
  assert.deepEqual(findUnprovenWorkers(drillOf(failedOver, { 'web>worker': polls })), [])
})
