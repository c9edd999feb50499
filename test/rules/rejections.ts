// Examples of the rule `statements-accepted`. A restore ends at 20 s. In a failover, db2 is promoted at 11.5 s.
import type { DrillRecord } from '#judge/measure/record.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { doesNotApply, type Examples, fails, passes } from './examples.ts'
import { at, drill, failover, good, type Period, restore, withEvidence, withFault, withTopology } from './records.ts'

const duplicate = 'ERROR:  duplicate key value violates unique constraint "notes_pkey"'
const rejected = 'the database was ready, but rejected the statements of'
const sound = (title: string, record: DrillRecord) => passes(title, record, 'no new error')

/** The log of a service that logs a line for each operation of the periods, or for every nth. */
function logging(text: string, ...periods: (readonly [fromS: number, toS: number, everyNth?: number])[]) {
  const timesMs = periods.flatMap(([fromS, toS, everyNth = 1]) =>
    Array.from({ length: ((toS - fromS) * 10) / everyNth }, (_, index) => fromS * 1000 + index * everyNth * 100 + 20),
  )
  return { log: [{ text, bursts: timesMs.map((atMs): [number, number] => [atMs, 1]) }] }
}

function observed(record: DrillRecord, product: string, facts: Record<string, Partial<ObservedService>>): DrillRecord {
  const servers = ['db1', 'db2', 'db3'].map((name) => ({ name, product }))
  const services = [...servers, { name: 'web' }].map((own) => ({ ...own, sinceMs: 0, log: [], ...facts[own.name] }))
  return withEvidence(record, { services: { services, observed: { fromMs: 0, toMs: 50_000 } } })
}

function answering(status: number, record: DrillRecord): DrillRecord {
  const operations = record.operations.map((operation) =>
    operation.status === 503 ? { ...operation, status } : operation,
  )
  return { ...record, operations }
}

const afterRestore: readonly Period[] = [['rejected', 20, 28]]
const restored = (facts: Partial<ObservedService>, periods = afterRestore) =>
  observed(restore(periods), 'postgres', { db1: facts })
const restoredMysql = (status: number, facts: Partial<ObservedService>) =>
  observed(answering(status, restore(afterRestore)), 'mysql', { web: facts })
const failedOver = (facts: Record<string, Partial<ObservedService>>) =>
  observed(drill([failover, ['rejected', 12, 20]]), 'postgres', facts)

function withStandby(record: DrillRecord): DrillRecord {
  const detail = { service: 'db3', region: 'ap-southeast-2' }
  return { ...record, events: [...record.events, { ...record.events[0]!, atNs: at(12), kind: 'demoted', detail }] }
}

const mysqlDuplicate = "Error: Duplicate entry '7' for key 'PRIMARY'"

export const rejectionExamples: Examples = {
  'statements-accepted': [
    fails('inserts collide with restored rows', restored(logging(duplicate, [20, 28])), `${rejected} 80 requests`),
    fails(
      'only some inserts collide',
      restored(logging(duplicate, [20, 28, 4]), [['rejected', 20, 28, 4]]),
      `${rejected} 20 requests`,
    ),
    fails('the error was rare before', restored(logging(duplicate, [5, 6, 10], [20, 28])), rejected),
    fails(
      'a table with a misleading name is still missing',
      restored(logging('ERROR:  relation "connections" does not exist', [13, 28])),
      `${rejected} 80 requests`,
    ),
    fails(
      'the promoted standby lacks a grant',
      failedOver({ db2: logging('ERROR:  permission denied for table notes', [12, 20]) }),
      rejected,
    ),
    fails('the app logs what MySQL rejects', restoredMysql(500, logging(mysqlDuplicate, [20, 28])), rejected),
    fails('it does so in Polish', restoredMysql(500, logging('Powtórzony wpis 7', [20, 28])), rejected),
    fails(
      'the words suggest a lost connection',
      restored(logging('ERROR:  no connection to shard 7', [20, 28])),
      rejected,
    ),
    sound(
      'a table is missing until the restore ends',
      restored(logging('ERROR:  relation "notes" does not exist', [13, 20])),
    ),
    sound('retried jobs hit a unique index, and no request fails', restored(logging(duplicate, [20, 28]), [])),
    sound('a few retries coincide with other failures', restored(logging(duplicate, [20, 28, 10]))),
    sound('the retries end at once', restored(logging(duplicate, [20, 21]))),
    sound('the error is as frequent without a fault', restored(logging(duplicate, [0, 10], [20, 28]))),
    sound('the server is starting', restored(logging('FATAL:  the database system is starting up', [20, 28]))),
    sound(
      'the sessions of an emulated demotion are read-only',
      withFault(failedOver({ db2: logging(duplicate, [12, 20]) }), { target: 'db2.eu-west-1', mode: 'read-only' }),
    ),
    sound('a standby logs the error', withStandby(failedOver({ db3: logging(duplicate, [12, 20]) }))),
    sound(
      'the user accepts the error',
      withTopology(restored(logging(duplicate, [20, 28])), { accept: { ...nothingAccepted, errors: ['notes_pkey'] } }),
    ),
    sound('the app logs one line for any failure', restoredMysql(500, logging('ERROR request failed', [10, 28]))),
    sound('the app is still starting', restoredMysql(503, logging('ERROR migrations are pending', [20, 28]))),
    doesNotApply('no logs were observed', good, 'no log'),
  ],
}
