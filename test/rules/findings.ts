// Examples of the rules of the kind `finding`.
import { registerStack } from '#plugins/registry.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { europe, us } from '#test/fixtures/plain-histories.ts'
import { plainStack } from '#test/fixtures/plain-stack.ts'
import { withPool } from '#test/fixtures/connection-counts.ts'
import { doesNotApply, type Examples, passes, warns } from './examples.ts'
import { failedWriteExamples, withTables } from './key-tables.ts'
import {
  acceptingLoss,
  at,
  claimingPrimary,
  crash,
  drill,
  emulatedFailover,
  failover,
  good,
  kill,
  lossy,
  planWith,
  registers,
  watch,
  withFault,
  withObjectives,
  withoutPrimary,
  withoutWrites,
  withReads,
  withRunbook,
  withTopology,
} from './records.ts'

const isSilent = (title: string, record = good) => passes(title, record, 'nothing to report')

const [firstKey] = good.finalReads.primary!.keys
const survivors = (present: string[], absent: string[]) => ({
  ...good,
  survivorReads: [{ faults: [kill.id], present, absent }],
})
const hookFailure = {
  source: 'harness',
  site: 'local',
  kind: 'hook-failed',
  reason: 'a pre_stop hook of app.local exited with code 7',
  atNs: at(10),
} as const
const conflicting = withoutPrimary(registers([['lost', 20, 21]]))

const staleRead = drill([failover, ['stale', 20, 20.2]], { hasReads: true })
const emulated = emulatedFailover([['down', 10, 16]])
const skipping = (step: object) => drill([], { plan: planWith({ ...step, skipped: 'unsupported' }) })
const oneError = drill([failover, ['down', 45, 45.1]])
const lenient = withRunbook(oneError, { 'steady-state-hypothesis': { 'success-rate': 0.9, p99: 500 } })

registerStack({
  ...plainStack,
  name: 'bypassed',
  services: (topology) =>
    plainStack.services(topology).map((service) => ({ ...service, isBypassed: service.service === 'db3' })),
})

/** The connections and replies are those of each second, from the app to the database. */
function demotionWith(counts: Readonly<{ connections: number; replies: number; demoted?: number }>) {
  const endsMs = Array.from({ length: 30 }, (_, second) => 1000 * second)
  const connections = endsMs.map(() => counts.connections)
  const replies = endsMs.map(() => counts.replies)
  const fault = emulated.faults[0]!
  const flow = {
    callee: fault.target.split('.')[0]!,
    protocol: 'tcp',
    port: 5432,
    connections,
    replies,
    messages: replies,
  } as const
  const evidence = { ...emulated.evidence, traffic: [{ caller: 'app', endsMs, flows: [flow] }] }
  return withFault(withPool({ ...emulated, evidence }, { discardedBy: ['app'] }), {
    mode: 'read-only',
    demotedConnections: counts.demoted ?? 50,
  })
}

export const findingExamples: Examples = {
  'accepted-loss': [
    isSilent('nothing is lost', acceptingLoss(crash([]))),
    warns('writes are lost', acceptingLoss(crash([['lost', 9, 10]])), '(synchronous_commit = off) lost 10 ack'),
    doesNotApply('nothing is killed', emulated, 'no dependency was killed'),
  ],
  'lossy-settings': [
    isSilent('the server is durable', crash([], { lossySettings: [] })),
    isSilent('it is a cache', crash([], { isCache: true })),
    isSilent('the loss is accepted', acceptingLoss(crash([]))),
    warns('it lost nothing by chance', crash([]), 'db1 can lose data in a crash'),
  ],
  'reloaded-cache': [
    isSilent('it returns empty', crash([], { isCache: true, isEmpty: true })),
    isSilent('it is a queue', crash([], { isCache: false, isEmpty: false })),
    warns(
      'it is optional, and refuses to be emptied',
      withFault(crash([], { isEmpty: false }), { store: { service: 'db1', port: 6379, isOptional: true } }),
      'an empty cache was not tested',
    ),
    warns('it reloads a snapshot', crash([], { isCache: true, isEmpty: false }), 'an empty cache was not tested'),
  ],
  'tolerated-loss': [
    isSilent('nothing is lost'),
    isSilent('the loss misses the RPO', withObjectives(lossy, { rpo: '0s' })),
    isSilent('the RPO allows the loss', withObjectives(lossy, { rpo: '9s' })),
    warns('no RPO is stated', lossy, 'were lost (database 10)'),
    doesNotApply('nothing is written', withoutWrites(good), 'does not write'),
  ],
  'conflict-loss': [
    isSilent('no updates conflict', registers([])),
    isSilent('the conflicts miss an objective', withObjectives(conflicting, { anomalies: { 'lost-updates': 0 } })),
    warns('updates conflict', conflicting, 'lost in conflicts (5)'),
    doesNotApply('keys are unique', good, 'no conflicting writes'),
  ],
  'changed-by-heal': [
    isSilent('the survivors had the write', survivors([firstKey!], [])),
    warns('the heal brings a write back', survivors([], [firstKey!]), 'lacked 1 of 1 checked writes; after it, 0'),
    doesNotApply('the survivors were not read', good, 'were not read'),
  ],
  'two-primaries': [
    isSilent('one member claims the role', claimingPrimary(1)),
    warns('two do', claimingPrimary(2), 'each claimed to be primary'),
    doesNotApply('the stack has epochs', goodRecord(), 'epochs decide'),
    doesNotApply('the stack has no primary', withoutPrimary(good), 'no primary'),
  ],
  'rto-lower-bound': [
    isSilent('service recovers before the heal'),
    warns('only the heal ends the outage', drill([['down', 10, 30]]), 'The recovery time of "kill" is a lower bound'),
  ],
  'outage-on-heal': [
    isSilent('the heal goes unnoticed'),
    warns('the heal causes an outage', drill([failover, ['down', 31, 33]]), 'while the fault "kill" was being healed'),
  ],
  'standby-behind': [
    isSilent('the standby has every write', withReads(good, { standbyLacks: { db3: [] } })),
    warns('it lacks one', withReads(good, { standbyLacks: { db3: [firstKey!] } }), 'db3 lacks 1 writes'),
    doesNotApply('no standby was read', good, 'no standby was read'),
  ],
  'stale-reads': [
    isSilent('an objective limits them', withObjectives(staleRead, { anomalies: { 'stale-reads': 1 } })),
    warns('none does', staleRead, 'Stale reads were served (1)'),
  ],
  'same-primary': [
    isSilent('another server takes over', watch([failover])),
    warns('the same one returns', watch([failover, ['on db1', 12, 50]]), 'Only db1 acknowledged'),
    doesNotApply('firedrill causes the outage', good, 'no outage of an external system'),
  ],
  'close-outages': [
    isSilent('they are 30 s apart', watch([failover, ['down', 43, 45]])),
    warns('they are closer', watch([failover, ['down', 20, 22]]), 'less than 30 s apart'),
  ],
  'reused-world': [
    isSilent('the world is fresh'),
    warns('an earlier drill changed it', { ...good, hadLeftoverState: true }, '--restore'),
  ],
  'writes-untested': [
    isSilent('the app gets writes', emulated),
    warns('it gets only a check', withoutWrites(emulated), 'Writes were not tested'),
    doesNotApply('no failover is emulated', withoutWrites(good), 'no failover was emulated'),
  ],
  'cached-reads': [
    isSilent('reads fail without the database', emulated),
    warns('they succeed', emulatedFailover([['writes down', 10, 16]]), 'A cache answered'),
  ],
  'emptied-tables': [
    isSilent('all tables are durable', emulated),
    warns('one is unlogged', withFault(emulated, { emptiedTables: ['tags'] }), 'emptied tags'),
  ],
  'rate-dependent': [
    isSilent('the app reconnects after each refused write', demotionWith({ connections: 100, replies: 100 })),
    warns(
      'one connection refuses many writes after the downtime',
      demotionWith({ connections: 100, replies: 100, demoted: 1 }),
      'depends on the request rate',
    ),
    warns('it keeps its connections', demotionWith({ connections: 1, replies: 100 }), 'depends on the request rate'),
  ],
  'standby-untested': [
    isSilent('the app uses the read-only server', demotionWith({ connections: 0, replies: 100 })),
    warns('it waits', demotionWith({ connections: 0, replies: 0 }), 'app did not reconnect'),
  ],
  'pool-untested': [
    isSilent('the workload uses the pool', emulated),
    warns('it does not', withPool(emulated, { used: 0 }), 'no lasting connection'),
  ],
  'partial-failed-writes': failedWriteExamples,
  'duplicates-unchecked': [
    isSilent('a table has one row for each key', withTables({ orders: () => 1 })),
    isSilent('a query lists the rows', withReads(emulated, { badRows: { duplicated: [], altered: [] } })),
    warns('there is no query', emulated, 'Duplicates were not checked'),
    doesNotApply('no failover is emulated', good, 'no failover was emulated'),
  ],
  'skipped-steps': [
    isSilent('a failback is skipped', skipping({ action: 'failback' })),
    isSilent('a hold is skipped', skipping({ hold: '2s' })),
    warns('a fault is skipped', skipping({ fault: kill }), 'The step "fault" was skipped'),
  ],
  'not-covered': [
    isSilent('the workload uses every service'),
    warns('it bypasses one', withTopology(good, { stack: 'bypassed' }), 'bypasses db3'),
  ],
  'manual-start': [
    isSilent('every service has a restart policy'),
    warns('one has none', withFault(good, { withoutRestartPolicy: ['db1'] }), 'firedrill started db1'),
  ],
  'failed-hooks': [
    isSilent('no hook fails'),
    warns('one fails', { ...good, events: [...good.events, hookFailure] }, `after ${hookFailure.reason}`),
  ],
  'small-sample': [
    isSilent('the interval is below the limit', lenient),
    isSilent('no request fails'),
    warns('it includes the limit', oneError, 'raise load.sample'),
    warns('one area may exceed the limit', drill([['down', 35, 50, 50]], { areas: [europe, us] }), `In ${europe}`),
  ],
}
