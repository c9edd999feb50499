// Examples of the rules of the kind `validity`.
import type { Environment } from '#schema/journal/journal.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { europe } from '#test/fixtures/plain-histories.ts'
import { doesNotApply, type Examples, fails, isUnknown, passes } from './examples.ts'
import {
  at,
  drill,
  external,
  failover,
  faultPlan,
  good,
  incomplete,
  interrupted,
  type Period,
  planWith,
  unread,
  watch,
  withEvidence,
  withFault,
  withObjectives,
  withOutsideFault,
  withoutWrites,
} from './records.ts'

const missing = 'missing from the record'
const [first] = good.operations
const withOperations = (operations: DrillRecord['operations']): DrillRecord => ({ ...good, operations })
const permanent = withFault(good, { permanent: true })
const onSwarm = { ...good, environment: { hosts: [] } as unknown as Environment }
const readFailing = (isSystemAtFault: boolean) =>
  withEvidence(unread, { readFailures: [{ reason: 'db2: timeout', isSystemAtFault }] })

const sleep = { part: 'machine', kind: 'suspend', fromNs: at(40), toNs: at(40), ms: 60_000 } as const

const drillExamples: Examples = {
  'drill-complete': [
    passes('every step runs', good, 'ran to its end'),
    isUnknown('the drill is interrupted', interrupted(good), 'Ctrl-C'),
  ],
  'healthy-start': [
    passes('no app exits', withEvidence(good, { appExits: [] }), 'no app had exited'),
    isUnknown(
      'one crashes between two cases',
      withEvidence(good, { appExits: [{ container: 'app', atMs: -900 }] }),
      'app exited',
    ),
  ],
  'load-ran': [
    passes('clients send operations', good, '500 operations, 480 acked writes'),
    isUnknown('there are none', { ...withOperations([]), load: null }, '0 operations'),
  ],
  'load-as-planned': [
    passes('2 s are shed', drill([failover, ['shed', 40, 42]]), '20 shed by the client'),
    isUnknown(
      'most is shed',
      drill([
        ['shed', 0, 50, 2],
        ['shed', 0, 50, 3],
      ]),
      '333 shed by the client',
    ),
    isUnknown('a pause is longer than the RTO', withObjectives(drill([['shed', 1, 5]]), { rto: '3s' }), 'an outage'),
    isUnknown('the load never resumes', drill([failover, ['shed', 48, 50]]), 'until its end'),
    isUnknown('the machine sleeps', { ...watch([failover]), stalls: [sleep] }, 'asleep'),
    isUnknown(
      'no write precedes the fault',
      withObjectives(drill([['shed', 8, 10], failover]), { rpo: '0s' }),
      'could hide lost writes',
    ),
    isUnknown(
      'a watch misses the start of an outage',
      withObjectives(watch([['shed', 8, 10], failover]), { rto: '3s' }),
      'the start of an outage',
    ),
    isUnknown(
      'a hold that counts failures has a pause',
      drill([['shed', 20, 22]], { plan: faultPlan({}, { expect: { failed: 0 } }) }),
      'could hide failed operations',
    ),
    isUnknown('more than 1 % is missing', incomplete, '20 missing'),
    isUnknown(
      'an operation was not planned',
      withOperations([...good.operations, { ...first!, seq: 500 }]),
      'not planned',
    ),
  ],
  'each-operation-once': [
    passes('each is recorded once', good, 'no operation was collected twice'),
    isUnknown('one is recorded twice', withOperations([...good.operations, first!]), `1 operations from ${europe}`),
  ],
  'credentials-accepted': [
    passes('they are rejected for a while', drill([['unauthorized', 10, 12]]), 'accepted them'),
    isUnknown('they are rejected until the end', drill([['unauthorized', 40, 50]]), 'status 401'),
    doesNotApply('the driver is not HTTP', withOperations([{ ...first!, status: null }]), 'no HTTP responses'),
  ],
  'faults-active': [
    passes('the fault lasts until its heal', good, 'kill'),
    fails(
      'it ends before its heal',
      withFault(good, { endedNs: at(20), endedBy: 'restarted' }),
      'kill had ended',
      'host-loss',
    ),
    fails(
      'it expires before its heal',
      withFault(good, { endedNs: at(20), expired: true }),
      'its heal began',
      'host-loss',
    ),
    isUnknown('it never took effect', withFault(good, { endedNs: at(10), endedBy: 'no proof' }), 'kill: no proof'),
    isUnknown('connections survive it', withFault(good, { survivingConnections: 2 }), 'not tested: idle connections'),
    isUnknown('its heal is missing', withFault(good, { healBeganNs: null, healedNs: null }), 'no heal was recorded'),
    isUnknown('monitoring has a gap', withFault(good, { unmonitoredMs: 10_001 }), 'could not be monitored'),
  ],
  'permanent-faults-healed': [
    passes('the heal succeeds', withEvidence(permanent, { permanentHealErrors: [] }), 'were healed'),
    isUnknown(
      'the heal fails',
      withEvidence(permanent, { permanentHealErrors: ['db1 did not start'] }),
      'did not start',
    ),
    isUnknown('the evidence is missing', permanent, missing),
    doesNotApply('no fault is permanent', good, 'no fault was permanent'),
  ],
  'no-interference': [
    passes('nothing interferes', good, 'no external interference'),
    isUnknown('a container is paused', withOutsideFault(good, { kind: 'docker-pause' }), 'docker-pause of db3'),
    isUnknown('monitoring has a gap', withEvidence(good, { unmonitoredMs: 10_001 }), 'could not be monitored'),
    isUnknown('the evidence is missing', withEvidence(good, { unmonitoredMs: undefined }), missing),
    doesNotApply('it is a watch', watch([failover]), 'a watch'),
  ],
  'one-clock': [
    passes('all clocks agree', good, '4 processes'),
    isUnknown(
      'one does not',
      withEvidence(good, { clocks: { confirmed: 3, unconfirmed: ['client.eu'] } }),
      'client.eu',
    ),
    isUnknown('the evidence is missing', withEvidence(good, { clocks: undefined }), missing),
  ],
  'link-delays': [
    passes('every path is short enough', withEvidence(onSwarm, { shortLinks: [] }), 'no real path'),
    isUnknown('one is too long', withEvidence(onSwarm, { shortLinks: ['the path takes 90 ms'] }), '90 ms'),
    isUnknown('the evidence is missing', onSwarm, missing),
    doesNotApply('there is one host', good, 'only one host'),
  ],
  'stores-read': [
    passes('the store is read', good, 'the primary'),
    fails('the store does not answer', readFailing(true), 'db2: timeout'),
    fails('the reader skips a store', unread, 'Database was not read after the drill'),
    isUnknown('the testbed may be at fault', readFailing(false), 'db2: timeout'),
    isUnknown('the drill ended early', interrupted(readFailing(true)), 'db2: timeout'),
    isUnknown('the evidence is missing', withEvidence(good, { readFailures: undefined }), missing),
    doesNotApply('nothing is written', withoutWrites(good), 'does not write'),
  ],
  'data-on-real-disks': [
    passes('all data is on them', withFault(good, { kind: 'power-loss', offDisks: [] }), 'no data outside'),
    isUnknown(
      'a power loss misses data',
      withFault(good, { kind: 'power-loss', offDisks: ['/data of db1'] }),
      '/data of db1',
    ),
    isUnknown('another fault misses data', withFault(good, { offDisks: ['/data of db1'] }), '/data of db1'),
    doesNotApply('there are none', good, 'no fault affected a real disk'),
  ],
}

const sameServer: Period = ['on db1', 0, 50]
const series = (toS: number) => withObjectives(watch([failover, ['down', 20, toS]]), { rto: '12s' })
const commanded = (periods: readonly Period[]) => withFault(drill(periods), { kind: 'command', hasUnknownOnset: true })

const watchExamples: Examples = {
  'outage-observed': [
    passes('another server takes over', watch([failover]), 'noticed a failover'),
    passes('connections to the only server break', watch([failover, sameServer]), 'noticed a failover'),
    isUnknown('nothing happens', watch([sameServer]), 'no outage and no change of server'),
    isUnknown('the watch starts during the outage', watch([['down', 0, 12]]), 'began before the load'),
    isUnknown('the errors are brief', watch([['down', 10, 10.5], sameServer]), 'neither a second of errors'),
    isUnknown('the only server stalls', watch([['hung', 10, 12], sameServer]), 'a server stalled'),
    doesNotApply('it is a drill', good, 'announce every fault'),
  ],
  'stable-recovery': [
    passes('two outages together meet the RTO', series(21), 'no series of outages'),
    isUnknown('only each of them does', series(23), 'a series of outages lasted'),
  ],
  'onset-observed': [
    passes('clients notice a command', commanded([failover]), 'no command or manual step went unnoticed'),
    isUnknown('they do not', commanded([sameServer]), 'no outage and no new server after command'),
    isUnknown(
      'they do not notice a manual step',
      external(drill([sameServer], { plan: planWith({ manual: 'Fail over' }) })),
      'a manual step',
    ),
    doesNotApply('firedrill injects the fault', good, 'proves its own faults'),
  ],
}

export const validityExamples: Examples = { ...drillExamples, ...watchExamples }
