// Examples of the rules about each service. The fault lasts from 10 s to 30 s, and the recovery limit ends at 40 s.
import type { DrillRecord } from '#harness/measure/record.ts'
import type { ObservedService, ServiceEvidence } from '#schema/service-recovery.ts'
import { loadClients } from '#schema/traffic.ts'
import { doesNotApply, type Examples, fails, isUnknown, passes, warns } from './examples.ts'
import { good, withEvidence, withObjectives, withTopology } from './records.ts'

/** The number of answered messages in the second that ends at a time. */
type Rate = (second: number) => number

const steady: Rate = (second) => (second > 4 ? 40 : 0)
const stops: Rate = (second) => (second <= 10 ? 40 : 0)
const begins: Rate = (second) => (second > 30 ? 40 : 0)
const resumesAt =
  (fromS: number): Rate =>
  (second) =>
    second <= 10 || second > fromS ? 40 : 0
const atSeconds =
  (...seconds: number[]): Rate =>
  (second) =>
    Number(seconds.includes(second))

export const every = (periodS: number, fromS: number, toS = 50): number[] =>
  Array.from({ length: Math.floor((toS - fromS) / periodS) + 1 }, (_, index) => fromS + index * periodS)

const text = 'ERROR InterfaceError: connection already closed'
export const logs = (...seconds: number[]): Partial<ObservedService> => ({
  errors: [{ text, bursts: seconds.map((second) => [second * 1000, 1]) }],
})

/**
 * A web service and a worker that use `db`, and any other service that the arguments name.
 * @param rates by `CALLER>CALLEE`
 */
export function application(
  rates: Readonly<Record<string, Rate>>,
  facts: Readonly<Record<string, Partial<ObservedService>>> = {},
  changes: Partial<ServiceEvidence> = {},
): DrillRecord {
  const seconds = every(1, -19)
  const all = { [`${loadClients}>web`]: steady, 'web>db': steady, 'worker>db': steady, ...rates }
  const flows = Object.entries(all).map(([pair, rate]) => {
    const [caller = '', callee = ''] = pair.split('>')
    const replies = seconds.map(rate)
    const counts = { connections: seconds.map(() => 0), messages: replies, replies }
    return { caller, callee, protocol: 'tcp', port: 5432, ...counts } as const
  })
  const names = [...new Set(flows.flatMap(({ caller, callee }) => [caller, callee]))]
  const endsMs = seconds.map((second) => second * 1000)
  return withEvidence(withObjectives(good, { 'service-recovery': '10s' }), {
    traffic: names.map((caller) => ({ caller, endsMs, flows: flows.filter((flow) => flow.caller === caller) })),
    services: {
      services: names
        .filter((name) => name !== loadClients)
        .map((name) => ({ name, isMember: name.startsWith('db'), sinceMs: -20_000, errors: [], ...facts[name] })),
      observed: { fromMs: 4000, toMs: 50_000 },
      disturbed: { fromMs: 10_000, toMs: 30_000 },
      isServing: true,
      ...changes,
    },
  })
}

const workerLogs = (...seconds: number[]) => application({}, { worker: logs(...seconds) })
const failing = (title: string, record: DrillRecord, reason: string) =>
  fails(title, record, reason, 'outside-fault', 'cpu')
const sound = (title: string, record: DrillRecord) => passes(title, record, 'none of')

const exiting = (seconds: readonly number[], restartedMs: number | null) =>
  application({}, { worker: { exits: { timesMs: seconds.map((second) => second * 1000), restartedMs } } })

const healthy = application({})
export const writingTo = (record: DrillRecord) => withTopology(record, { writeHosts: ['web'] })
const complaining = workerLogs(...every(0.25, 10))
const stuck = application({ 'worker>db': stops })
const sporadic = [13, 21, 24, 33, 41, 43, 49]
const usedOnce = { 'worker>db': atSeconds(5) }
const redis = { product: 'redis' }

export const serviceExamples: Examples = {
  'service-recovery': [
    sound('nothing changes', healthy),
    failing('a restart policy hides a crash loop', exiting([31, 32, 34, 38], null), 'worker kept exiting'),
    sound('a service exits until its database is back', exiting([28, 29, 31, 35], 39_000)),
    sound('a service exits after each batch', exiting(every(3, 5), null)),
    failing('retries back off exponentially', workerLogs(27, 29, 33, 41), 'worker kept logging'),
    failing(
      'a subscriber only pings, as it did without load',
      application({ 'worker>db': (second) => (second > 4 && second <= 10 ? 40 : 10) }),
      'stopped using db',
    ),
    failing('a new error continues', complaining, 'worker kept logging a new error, for over 10.00 s'),
    failing('a slow loop fails in each round', workerLogs(...every(8, 14)), 'worker kept logging'),
    failing('the error was also logged at startup', workerLogs(-19, -18, -17, ...every(1, 10)), 'worker kept'),
    failing('errors end after the limit, but before the drill', workerLogs(...every(0.25, 10, 44)), 'worker kept'),
    sound('errors end within the limit', workerLogs(...every(0.25, 10, 39))),
    sound('an error is always logged', workerLogs(...every(1, 4))),
    sound('an error of a timer was last logged before the load', workerLogs(...every(9, -16))),
    sound('a rare error happens to miss the baseline', workerLogs(...sporadic)),
    sound(
      "a standby's error moves to another member",
      application({ 'db2>db': steady }, { db2: logs(...every(1, 0, 9)), db: logs(...every(1, 30)) }),
    ),
    sound(
      'the error is exempt',
      withTopology(complaining, { ignore: { errors: ['already closed'], dependencies: [] } }),
    ),
    isUnknown('a frequent error begins just before the end', workerLogs(...every(0.2, 42)), 'too irregularly'),

    failing('a worker is stuck', stuck, 'worker stopped using db'),
    failing(
      'only its heartbeats continue',
      application({ 'worker>db': (second) => stops(second) + 1 }),
      'stopped using db',
    ),
    failing('it polled every 5 s', application({ 'worker>db': atSeconds(-3, 2, 7) }), 'stopped using db'),
    failing(
      'it reconnects, but does not subscribe',
      application({ 'worker>db': atSeconds(7, 8, 9, 10, 31) }),
      'stopped using db',
    ),
    failing('it resumes after the limit', application({ 'worker>db': resumesAt(45) }), 'stopped using db'),
    failing(
      'one of two busy replicas is stuck',
      application({ 'worker>db': stops, 'worker-2>db': (second) => 80 - stops(second) }),
      'worker stopped',
    ),
    failing(
      'one of two independent stores is abandoned',
      application({ 'web>redis1': stops, 'web>redis2': steady }, { redis1: redis, redis2: redis }),
      'web stopped using redis1,',
    ),
    failing(
      'two weak symptoms coincide',
      application(usedOnce, { worker: logs(...sporadic) }),
      'a new error and stopped using db',
    ),
    failing(
      'a worker does not follow a permanent failover',
      application({ 'worker>db': stops, 'web>db2': begins }, { db: { isLost: true } }),
      'worker stopped using db/db2',
    ),
    sound('it resumes within the limit', application({ 'worker>db': resumesAt(38) })),
    sound('it follows the primary', application({ 'worker>db': stops, 'worker>db2': begins, 'db2>db': stops })),
    sound('a standby worker takes over', application({ 'worker>db': stops, 'worker-2>db': begins })),
    sound('requests move to another app', application({ 'web>blue': stops, 'blue>db': stops, 'web>green': begins })),
    sound(
      'a replica of a store is no longer read',
      application({ 'web>main': steady, 'web>copy': stops, 'copy>main': steady }, { main: redis, copy: redis }),
    ),
    sound('a response is cached', application({ 'web>rates': atSeconds(-9, -2, 3, 5) })),
    sound(
      'survivors miss a lost service',
      application({ 'web>rates': stops }, { rates: { isLost: true }, web: logs(...every(1, 10)) }),
    ),
    sound('the dependency is exempt', withTopology(stuck, { ignore: { errors: [], dependencies: ['worker -> db'] } })),
    doesNotApply(
      'a worker gets no jobs',
      application({ 'worker>db': stops }, {}, { isServing: false }),
      'requests had not recovered',
    ),
    doesNotApply('there is no fault', application({}, {}, { disturbed: null }), 'nothing was disturbed'),
    doesNotApply('a plug-in has its own rules', withEvidence(good, { services: undefined }), 'not from a compose file'),
  ],
  'short-baseline': [
    passes('an error is always logged', workerLogs(...every(9, -16)), 'nothing'),
    warns('an error is rare', workerLogs(...sporadic), 'worker kept logging a new error. That may be normal'),
    warns(
      'a slow timer had no time to run',
      application({}, { worker: { ...logs(...every(9, 12)), sinceMs: 3000 } }),
      'worker kept',
    ),
    warns('a dependency was used once', application(usedOnce), 'worker stopped using db'),
  ],
  'unobserved-services': [
    passes('everything was read', healthy, 'nothing'),
    warns('a log is unreadable', application({}, { worker: { errors: null } }), 'the log of worker'),
    warns(
      'a pod counts nothing',
      withEvidence(healthy, { traffic: [{ caller: 'worker', endsMs: [], flows: [] }] }),
      'the traffic of worker',
    ),
  ],
  'jobs-unchecked': [
    warns('a worker is busy', writingTo(healthy), 'jobs that worker lost'),
    passes('the worker is idle', writingTo(application({ 'worker>db': () => 0 })), 'nothing'),
    passes('the app calls the other service', writingTo(application({ 'web>worker': steady })), 'nothing'),
    doesNotApply('the workload writes to a database', healthy, 'does not write to an app'),
  ],
  'unexercised-services': [
    warns(
      'an app polls its empty queues',
      application({ 'web>queue': (second) => (second % 2 === 0 ? 12 : 2) }),
      'did not exercise queue.',
    ),
    warns(
      'only the probes reach the database',
      application({ 'web>db': () => 0, [`${loadClients}>db`]: steady }),
      'did not exercise db, worker.',
    ),
    passes('a worker receives jobs', application({ 'web>queue': steady, 'mailer>queue': steady }), 'nothing'),
    warns('a worker polls an unused queue', application({ 'mailer>queue': steady }), 'did not exercise mailer, queue.'),
    warns(
      'a cache gets only heartbeats',
      application({ 'web>cache': atSeconds(...every(10, 0)) }),
      'did not exercise cache.',
    ),
  ],
}
