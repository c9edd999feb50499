// Examples for src/judge/rules/pools.ts.
import type { DrillRecord } from '#judge/measure/record.ts'
import type { HeldState } from '#schema/record/connections.ts'
import { type PoolModel, withPool } from '#test/fixtures/connection-counts.ts'
import { doesNotApply, type Examples, fails, isUnknown, passes, warns } from './examples.ts'
import { at, drill, emulatedFailover, good, withFault, withObjectives, withRunbook } from './records.ts'

/** The database is back at 15 s, so the limit ends at 25 s, and its grace period at 31 s. */
const recovered = emulatedFailover([['down', 10, 16]])
const emulated = (model: PoolModel): DrillRecord => withPool(recovered, model)
const onlyReading = (record: DrillRecord) => withRunbook(record, { load: { ...record.runbook.load, reads: 1 } })

type Count = readonly [atS: number, state?: HeldState, hungSinceS?: number]

function counted(record: DrillRecord, ...counts: readonly Count[]): DrillRecord {
  const connections = counts.map(([atS, state, hungSinceS = 10]) => ({
    fault: record.faults[0]!.id,
    atMs: 1000 * atS,
    held: state === undefined ? [] : [{ service: 'app', store: 'db1', state, count: 2 }],
    hungSinceMs: state === 'hung' ? 1000 * hungSinceS : undefined,
  }))
  return { ...record, evidence: { ...record.evidence, connections } }
}

/** Eight requests reach a broken connection, or find none left. */
const reaching = (failed: number, timedOut = 0) => ({ sent: 8, failed, timedOut, reached: ['app'] })
const control = (failed: number) => ({ sent: 8, failed, timedOut: 0, reached: [] })

const promotion = { atNs: at(12), source: 'client', site: 'local', kind: 'promoted', reason: '' } as const
/** Another member is promoted at 12 s, and the old one is available again at 35 s. */
const promoted: DrillRecord = {
  ...withFault(drill([['down', 10, 12]]), { healBeganNs: at(34), healedNs: at(35), availableNs: at(35) }),
  events: [{ ...promotion, detail: { service: 'db9', region: 'eu-central-1' } }],
}

export const poolExamples: Examples = {
  'pool-recovery': [
    passes('no broken connection remains', recovered, 'no broken connection'),
    fails('a connection hangs', emulated({ hung: 1 }), '1 connection hung in app', 'outside-fault'),
    fails('the app fills the server', emulated({ isServerFull: true }), 'used up', 'outside-fault'),
    passes('it is closed within the grace period', counted(recovered, [26, 'hung'], [30]), 'no broken'),
    fails('it is closed after that', counted(recovered, [32, 'hung'], [33]), '17.00 s after', 'outside-fault'),
    fails('the old address is dialed', counted(recovered, [32, 'connecting'], [33]), 'hung', 'outside-fault'),
    passes('an idle one hangs late, and times out', counted(recovered, [22, 'idle'], [32, 'hung', 23], [33]), 'no'),
    isUnknown('the drill ends before it could', counted(recovered, [32, 'hung', 23]), 'hold for longer'),
    fails(
      'one hangs after the other',
      counted(recovered, [16, 'hung'], [24, 'hung', 20], [32, 'hung', 28], [33]),
      'hung',
      'outside-fault',
    ),
    isUnknown('connections were not counted', counted(recovered), 'could not be counted'),
    passes('a check finds no connection', onlyReading(emulated({ open: 0, used: 0 })), 'no broken'),
    isUnknown('no connection was idle', emulated({ spare: 0 }), 'every connection was busy'),
    isUnknown('a check bypasses the pool', onlyReading(emulated({ used: 0 })), 'used none'),
    isUnknown('broken connections remain', emulated({ idle: 9 }), 'kept 9 broken connections'),
    passes('a burst makes idle threads reconnect', emulated({ bursts: [control(1), reaching(0)] }), 'no broken'),
    fails('it fails on their connections', emulated({ bursts: [reaching(1), control(0)] }), '1 of 8', 'outside-fault'),
    fails('they are kept even then', emulated({ active: 1, bursts: [reaching(1)] }), '1 of 8', 'outside-fault'),
    isUnknown('every burst fails', emulated({ bursts: [reaching(2), control(2)] }), 'too many'),
    isUnknown('a burst times out', emulated({ bursts: [control(0), reaching(2, 2)] }), 'too many'),
    isUnknown('no burst reaches them', emulated({ idle: 1, bursts: [control(0)] }), 'kept 1 broken connection'),
    passes('they time out after a promotion', counted(promoted, [13, 'hung'], [20], [36]), 'no broken'),
    fails('only the heal releases them', counted(promoted, [33, 'hung'], [36]), 'after the promotion', 'outside-fault'),
    warns(
      'a stated RTO allows that',
      counted(withObjectives(promoted, { rto: '40s' }), [33, 'hung'], [36]),
      'until the heal',
    ),
    fails('the restarted server lacks them', counted(promoted, [46, 'hung']), 'returned', 'outside-fault'),
    doesNotApply('the stack has no app', good, 'not counted'),
  ],
}
