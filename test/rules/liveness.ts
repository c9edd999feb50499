// Examples of the rules of the kind `liveness`.
import type { DrillRecord } from '#judge/measure/record.ts'
import type { Evidence, Failure, WorldDifferences } from '#schema/record/evidence.ts'
import { areaName } from '#schema/topology/sites.ts'
import { populationNames } from '#schema/steering/settings.ts'
import { cleanEvidence, ns } from '#test/fixtures/histories.ts'
import { europe, us } from '#test/fixtures/plain-histories.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { withPool } from '#test/fixtures/connection-counts.ts'
import { doesNotApply, type Examples, fails, isUnknown, passes } from './examples.ts'
import {
  at,
  drill,
  emulatedFailover,
  failover,
  faultPlan,
  good,
  interrupted,
  kill,
  noFault,
  type Period,
  planWith,
  watch,
  withEvidence,
  withFault,
  withObjectives,
  withOutsideFault,
  withRunbook,
  withStep,
} from './records.ts'

const sydney = areaName.parse(plainTopology.regions[2])
const withoutFault = (...periods: Period[]) => drill(periods, { plan: noFault })
const breakdown = withoutFault(['down', 40, 42])
const unconnected: DrillRecord = {
  ...breakdown,
  operations: breakdown.operations.map((operation) => {
    const doneNs = String(BigInt(operation.intendedNs) + BigInt(breakdown.runbook.load.timeout * 1e6))
    return operation.outcome === 'ok' ? operation : { ...operation, sentNs: null, doneNs }
  }),
}
const stalledDocker = { unmonitoredMs: 15_000 }
const finalOutage = drill([['down', 12, 50]], {
  plan: [...planWith({ fault: kill }).slice(0, 2), [12, { hold: '38s', expect: { acked: 0 } }]],
})
const permanentKill = planWith({ fault: kill })
const healedByCleanup = withFault(drill([['down', 10, 30]], { plan: permanentKill }), {
  healBeganNs: at(30),
  healedNs: at(30),
})
const waitingInVain = drill([failover, ['down', 35, 50]], {
  plan: [...faultPlan().slice(0, -1), [31, { 'wait-for': { event: 'steady', within: '19s' } }]],
})

/** One of two client groups fails until 20 s, and sends nothing afterwards. */
const silentGroup: DrillRecord = {
  ...good,
  operations: drill([['down', 10, 20]]).operations.map((operation) => {
    const group = operation.outcome === 'ok' ? 0 : 1
    return { ...operation, population: populationNames[0], group }
  }),
}

const diluted = drill([['down', 35, 50, 35]], { areas: [us, europe, sydney] })

const ofSystem: Failure = { reason: 'status 500', isSystemAtFault: true }
const ofTestbed: Failure = { reason: 'the WAN did not respond', isSystemAtFault: false }

const guarded = withRunbook(good, { 'abort-when': { 'no-acks-for': 5000 } })

function monitored(changes: Partial<NonNullable<Evidence['abort']>>, condition = 'probes'): DrillRecord {
  const record = withEvidence(guarded, { abort: { trigger: null, probeErrors: [], unmonitoredMs: 0, ...changes } })
  if (!changes.trigger) return record
  const aborted = { atNs: at(20), source: 'harness', site: 'local', kind: 'aborted', reason: 'aborted' } as const
  return { ...record, events: [...record.events, { ...aborted, detail: { condition } }] }
}

const withRollback = withRunbook(good, { rollback: [{ hold: 1000 }] })

function rolledBack(...rollbackFailures: Failure[]): DrillRecord {
  const failed = rollbackFailures[0]?.reason ?? null
  const step = { at: 'rollback[0]', title: 'hold', kind: 'hold', fromNs: at(49), toNs: at(50), failed, action: null }
  return withEvidence({ ...withRollback, steps: [...good.steps, step] }, { rollbackFailures })
}

function leaving(differences: Partial<WorldDifferences>, record = good): DrillRecord {
  return withEvidence(record, { world: { ...cleanEvidence.world!, ...differences } })
}

const killedFromOutside = withOutsideFault(good, { kind: 'docker-kill', target: 'db2.eu-central-1', healedNs: null })
const deadMember = { dead: ['db2.eu-central-1'], state: ['db2 does not replicate'] }

const lateExit = { appExits: [{ container: 'app', atMs: 52_000 }] }
const afterFailover = (evidence: Evidence) =>
  withEvidence(emulatedFailover([['down', 10, 16]]), { appExits: [], ...evidence })

function waitedFrom(seconds: number): Evidence {
  return { finalWait: { changedNs: ns(1000 * seconds) } }
}

export const livenessExamples: Examples = {
  'unexplained-incidents': [
    passes('the outage follows a fault', good, 'every outage began with a fault'),
    fails('service goes down without a fault', breakdown, 'without a fault', 'cpu', 'rate-limit'),
    fails('connecting times out', unconnected, 'without a fault', 'cpu', 'rate-limit'),
    isUnknown(
      'connecting times out while Docker stalls',
      withEvidence(unconnected, stalledDocker),
      'resolves their names',
    ),
    fails(
      'requests fail while Docker stalls',
      withEvidence(breakdown, stalledDocker),
      'without a fault',
      'cpu',
      'rate-limit',
    ),
    isUnknown(
      'its operations are incomplete',
      withoutFault(['down', 20, 22], ['uncollected', 22, 24]),
      'not collected',
    ),
  ],
  'steady-state': [
    passes('a single operation fails', withoutFault(['down', 20, 20.1]), 'within random variation'),
    fails(
      'single operations keep failing',
      withoutFault(['down', 6, 50, 25]),
      'operations failed',
      'cpu',
      'rate-limit',
    ),
  ],
  'outage-ended': [
    passes('the outage ends', good, 'no outage was in progress'),
    fails('the outage lasts', drill([['down', 10, 50]]), 'not recovered when the load ended', 'cpu', 'rate-limit'),
    fails(
      'only reads stay down',
      drill([['reads down', 10, 50]], { hasReads: true }),
      'not recovered',
      'cpu',
      'rate-limit',
    ),
    fails(
      'writes fail for longer than the RTO, and are then withheld',
      withObjectives(
        drill(
          [
            ['down', 10, 30],
            ['shed', 30, 50],
          ],
          { plan: permanentKill },
        ),
        { rto: '3s' },
      ),
      'no write was acked again',
      'cpu',
      'rate-limit',
    ),
    fails(
      'the drill gives up after the heal',
      interrupted(withStep(waitingInVain, 4, { failed: 'timeout' })),
      'heal-of-kill',
      'cpu',
      'rate-limit',
    ),
    isUnknown(
      'the load ends just after a fault',
      drill([['down', 49.9, 50]], {
        plan: [
          [0, { hold: '49s' }],
          [49.9, { fault: kill }],
        ],
      }),
      'no write was acked again',
    ),
    isUnknown('the cleanup ends the outage', healedByCleanup, 'cleanup intervened'),
    isUnknown('a client group falls silent', silentGroup, 'sent nothing after its last failure'),
    isUnknown('the client withholds its writes', drill([failover, ['shed', 12, 50]]), 'sent no more writes'),
    doesNotApply('the runbook expects a final outage', finalOutage, 'expects an outage'),
    doesNotApply('the drill ended early', interrupted(drill([['down', 10, 50]])), 'ended early'),
  ],
  'error-rate': [
    passes('as many fail as allowed', drill([failover, ['down', 40, 50, 50]]), 'at most 2 may fail'),
    fails(
      'one more fails',
      drill([failover, ['down', 35, 50, 50]]),
      '3 of 200',
      'outside-fault',
      'stall',
      'cpu',
      'rate-limit',
    ),
    fails(
      'the other areas dilute the errors of one',
      diluted,
      `${us}: 5 of 200`,
      'outside-fault',
      'stall',
      'cpu',
      'rate-limit',
    ),
    doesNotApply('the drill ended early', interrupted(good), 'ended early'),
    doesNotApply('the runbook expects a final outage', finalOutage, 'expects an outage'),
    doesNotApply('service never recovers', drill([['down', 10, 50]]), 'no operations were sampled'),
  ],
  'latency-after-recovery': [
    passes('no operation is slow', good, '0 of'),
    fails(
      'single operations keep being slow',
      drill([failover, ['slow', 35, 50, 35]]),
      'more than 1 %',
      'outside-fault',
      'stall',
      'cpu',
    ),
  ],
  'stable-at-end': [
    passes('the sample is complete', withEvidence(good, waitedFrom(20)), 'was reached'),
    isUnknown('the load ends too soon', withEvidence(good, waitedFrom(48)), 'of load after the last change'),
    isUnknown(
      'the load ends in an outage',
      withEvidence(drill([failover, ['down', 45, 50]]), waitedFrom(35)),
      'not steady',
    ),
    isUnknown(
      'an outage recurs',
      withEvidence(drill([failover, ['down', 42, 44]]), waitedFrom(35)),
      'without another outage',
    ),
    doesNotApply('the drill does not wait', good, 'did not wait'),
  ],
  'restart-policy': [
    passes('every service returns', withFault(good, { notRestarted: [] }), 'every service'),
    fails(
      'no request needs the one that does not',
      withFault(good, { notRestarted: ['worker'] }),
      'worker did not start',
    ),
    doesNotApply('an operator starts them', withFault(good, { withoutRestartPolicy: ['db1'] }), 'no host was rebooted'),
  ],
  'no-late-relapse': [
    passes('the app keeps running', afterFailover({}), 'kept running'),
    fails('it crashes during the final reads', afterFailover(lateExit), 'app exited 2.00 s after the load ended'),
    isUnknown(
      'it has to be restarted',
      afterFailover({ restarts: [{ when: 'after', reason: 'failed', durationMs: 1, isUnexplained: true }] }),
      'failed again',
    ),
    doesNotApply('the heal may have crashed it', withPool(afterFailover(lateExit), { idle: 1 }), 'heal'),
  ],
  'abort-conditions': [
    passes('no condition is met', monitored({ unmonitoredMs: 10_000 }), 'no condition was met'),
    fails('a condition is met', monitored({ trigger: ofSystem }), 'status 500', 'host-loss'),
    fails('no write is acked', monitored({ trigger: ofSystem }, 'no-acks-for'), 'status 500', 'host-loss', 'cpu'),
    isUnknown('the testbed stops the drill', monitored({ trigger: ofTestbed }), 'did not respond'),
    isUnknown('a probe never passes', monitored({ probeErrors: ['the probe never passed'] }), 'never passed'),
    isUnknown('monitoring has a gap', monitored({ unmonitoredMs: 10_001 }), 'could not be evaluated'),
    isUnknown('the evidence is missing', guarded, 'missing from the record'),
    doesNotApply('the method never started', interrupted(guarded), 'ended early'),
    doesNotApply('there are no conditions', good, 'no abort conditions'),
  ],
  rollback: [
    passes('every step succeeds', rolledBack(), 'all 1 steps completed'),
    fails('a step fails', rolledBack(ofSystem), 'status 500', 'host-loss'),
    fails(
      'a wait times out',
      withRunbook(rolledBack(ofSystem), { rollback: [{ 'wait-for': { event: 'steady', within: 1000 } }] }),
      'status 500',
      'host-loss',
      'cpu',
    ),
    isUnknown('the testbed fails', rolledBack(ofTestbed), 'did not respond'),
    isUnknown('the evidence is missing', withRollback, 'missing from the record'),
    doesNotApply('there is no rollback', good, 'no rollback'),
  ],
  'world-recovered': [
    passes('the world equals a fresh one', good, 'roles match the topology'),
    fails('a container is dead', leaving({ dead: ['db1.us-east-1'] }), 'container db1.us-east-1 is not running'),
    fails('a member does not replicate', leaving({ state: ['db2 does not replicate'] }), 'does not replicate'),
    fails('a fault remains', leaving({ left: ['a link is still cut'] }), 'still cut'),
    fails(
      'a heal times out',
      leaving({ left: ['fault kill'] }, withFault(good, { healedNs: null })),
      'fault kill',
      'cpu',
    ),
    fails(
      'a kill from outside cannot explain two primaries',
      leaving({ ...deadMember, hasSeveralPrimaries: true }, killedFromOutside),
      'db2',
    ),
    isUnknown('a member was killed from outside', leaving(deadMember, killedFromOutside), 'db2'),
    isUnknown('the WAN is dead', leaving({ dead: ['wan'] }), 'container wan'),
    isUnknown('the evidence is missing', withEvidence(good, { world: undefined }), 'missing from the record'),
    doesNotApply('the drill ended early', interrupted(withEvidence(good, { world: undefined })), 'ended early'),
    doesNotApply('it is a watch', watch([failover]), 'a watch'),
  ],
}
