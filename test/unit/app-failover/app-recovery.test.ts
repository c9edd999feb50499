// Measures models of working and broken apps under the runbook database-failover.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DrillRecord } from '#judge/measure/record.ts'
import type { DemotionDoubts } from '#schema/faults/database-failover.ts'
import type { Refusals } from '#schema/record/connections.ts'
import type { Operation } from '#schema/load/operation.ts'
import { withStackFacts } from '#evidence/stack-facts.ts'
import { renderPlan } from '#run/dry-run.ts'
import { loadTopology } from '#plan/topology/topology-file.ts'
import { loadRunbook } from '#plan/runbook/validate.ts'
import type { Journal, Verdict } from '#schema/journal/journal.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { objectivesOf } from '#report/content/rules.ts'
import { toDrillFiles } from '../../checker/as-files.ts'
import { differences, journalFile } from '../../checker/journal-metrics.ts'
import { computeCheckerMetrics } from '../../checker/metrics.ts'
import { writeProject } from '../../fixtures/compose-project.ts'
import { ns, starvedSamples } from '../../fixtures/histories.ts'
import { measure, phaseLengths } from '../../fixtures/measure.ts'
import {
  type AppModel,
  modelledFailover,
  recoversAfter,
  withCheck,
  withWrites,
} from '../../fixtures/app-failover-model.ts'

/** Also compares the journal with the independent checker. */
function checked(record: DrillRecord): Journal {
  const [journal, files] = [measure(record), toDrillFiles(record)]
  assert.deepEqual(differences(computeCheckerMetrics(files), journalFile.parse(journal)), [])
  return journal
}

/** The result of the objective, followed by the causes and the exits. */
function describeResult(journal: Journal): string {
  const causes = journal.incidents.flatMap(({ diagnosis }) => diagnosis?.causes ?? [])
  const reasons = ['app-recovery', 'pool-recovery'].map((id) => resultOf(journal, id).reason)
  return `${reasons.join('; ')} ${JSON.stringify([causes, journal.containerExits])}`
}

function worseOfAppAndPool(journal: Journal) {
  const pool = resultOf(journal, 'pool-recovery')
  return pool.status === 'fail' ? pool : resultOf(journal, 'app-recovery')
}

const statusAndReason = (record: DrillRecord): string => {
  const { status, reason } = worseOfAppAndPool(measure(record))
  return `${status} ${reason}`
}

const withVerify = { ...withWrites, topology: { ...withWrites.topology, hasVerify: true } }

const failsRatio = (ratio: number) => (afterMs: number, chance: number) =>
  afterMs < 0 || chance < ratio ? 'error' : 'ok'

const apps: Readonly<Record<string, readonly [AppModel, Verdict, RegExp]>> = {
  'recovers in time': [
    { respond: recoversAfter(8500) },
    'pass',
    /^requests recovered 8\.\d+ s after the database returned/,
  ],
  'exits only because of the heal': [{ exitsAfterMs: 21_500 }, 'pass', /^(?!.*exit)/s],
  'recovers too late': [{ respond: recoversAfter(11_500) }, 'fail', /^requests recovered 11\.\d+ s/],
  'never recovers': [{ respond: recoversAfter(Infinity) }, 'fail', /had still not recovered (19|20)/],
  'hangs forever': [{ respond: recoversAfter(Infinity, 'hang') }, 'fail', /had still not recovered (19|20)/],
  'has connections that hang behind spare ones': [
    {
      connections: {
        hung: 2,
        service: 'worker',
      },
    },
    'fail',
    /2 connections from worker to the old server hung/,
  ],
  'keeps connecting to the old address': [{ connections: { connecting: 1 } }, 'fail', /old address/],
  'fails a tenth of the requests': [{ respond: failsRatio(0.1) }, 'fail', /^requests had still not recovered/],
  'crashes and is restarted by Docker': [{ exitsAfterMs: -4000 }, 'fail', /exited with code 1.*Error: read ECONNRESET/],
  'does not need the database': [{ respond: () => 'ok' }, 'unknown', /succeeded while the database was down/],
  'has only busy connections': [{ connections: { spare: 0 } }, 'unknown', /every connection was busy/],
  'has a second, unused pool': [{ connections: { idle: 9 } }, 'unknown', /kept 9 broken connections/],
}

for (const [behavior, [model, verdict, expected]] of Object.entries(apps))
  for (const [workload, options] of Object.entries({ writes: withVerify, 'a check': withCheck }))
    test(`with ${workload}, an app that ${behavior}: ${verdict}`, async () => {
      const journal = checked(await modelledFailover(model, options))
      const summary = describeResult(journal)
      assert.equal(journal.verdict, verdict, summary)
      assert.match(summary, expected)
      assert.ok(journal.incidents.every(({ cause }) => cause === 'fault'))
    })

/** Turns most operations into a request that always succeeds. */
function withPings(record: DrillRecord): DrillRecord {
  const ping = { kind: 'read', request: 'ping', outcome: 'ok', stale: undefined, key: 'ping' } as const
  const operations = record.operations.map((operation) => {
    if (operation.seq % 12 > 0) return { ...operation, ...ping, doneNs: operation.sentNs! }
    return { ...operation, request: record.stack.isAvailabilityOnly ? 'product' : operation.kind }
  })
  return { ...record, operations }
}

for (const behavior of ['recovers in time', 'recovers too late', 'hangs forever', 'does not need the database'])
  test(`requests that need no database do not change the verdict of an app that ${behavior}`, async () => {
    const [model, verdict] = apps[behavior]!
    for (const options of [withWrites, withCheck]) {
      const journal = checked(withPings(await modelledFailover(model, options)))
      assert.equal(journal.verdict, verdict, describeResult(journal))
    }
  })

const relapses = (afterMs: number) => (afterMs < 0 || (afterMs > 32_000 && afterMs < 35_000) ? 'error' : 'ok')

for (const [behavior, model, starvedStatus, text] of [
  ['recovers too late', { respond: recoversAfter(18_500) }, 'unknown', /18\.\d+ s/],
  ['goes down again', { respond: relapses }, 'fail', /went down again/],
  ['has hung connections', { connections: { hung: 2 } }, 'fail', /2 connections hung/],
  ['fills the server', { connections: { isServerFull: true } }, 'fail', /used up the database's connections/],
  [
    'stays read-only',
    { case: 'read-only', respond: recoversAfter(Infinity), connections: { active: 1 } },
    'fail',
    /1 read-only connection stayed in use/,
  ],
  ['crashes', { exitsAfterMs: -4000 }, 'fail', /exited/],
  ['loses writes', { respond: recoversAfter(0, 'lost') }, 'fail', /writes were lost/],
] as const)
  test(`an app that ${behavior} is ${starvedStatus} on an overloaded machine, and fails on a busy one`, async () => {
    const record = await modelledFailover({ ...model, holdMs: 38_000 })
    const resultWith = (waitMs: number) =>
      worseOfAppAndPool(measure({ ...record, samples: starvedSamples(0, 100_000, waitMs, ['app.local']) }))
    assert.deepEqual([resultWith(800).status, resultWith(200).status], [starvedStatus, 'fail'])
    assert.match(resultWith(800).reason, text)
  })

test('an app with a connection for each request passes, unless only a check bypasses its pool', async () => {
  for (const [open, options, verdict, finding] of [
    [0, withWrites, 'pass', 'pass'],
    [0, withCheck, 'pass', 'warning'],
    [10, withWrites, 'pass', 'warning'],
    [10, withCheck, 'unknown', 'warning'],
  ] as const) {
    const journal = checked(await modelledFailover({ connections: { open, used: 0 } }, options))
    assert.deepEqual([journal.verdict, resultOf(journal, 'pool-untested').status], [verdict, finding])
  }
})

test('a check that does not need the database has no RTO, but hung connections still fail', async () => {
  const record = await modelledFailover({ respond: () => 'ok', connections: { hung: 4 } }, withCheck)
  const journal = checked(record)
  assert.deepEqual([journal.verdict, journal.rto.restoredMs], ['fail', null])
  assert.match(statusAndReason(record), /^fail 4 connections hung/)

  const restart = { ...record, faults: [{ ...record.faults[0]!, mode: undefined, databaseDownUntilNs: undefined }] }
  const warning = {
    source: 'harness',
    site: 'local',
    kind: 'store-unreached',
    reason: 'unreached',
    atNs: ns(3000),
  } as const
  const rtoWith = (target: string) =>
    checked({ ...restart, events: [{ ...warning, detail: { targets: [target] } }] }).rto.restoredMs
  assert.deepEqual([rtoWith('db.local'), rtoWith('other.local')], [null, 0])
})

test('cached reads pass only with verified writes, and reads that fail or hide an error never do', async () => {
  const record = await modelledFailover({})
  const { key } = record.operations.find(({ kind, outcome }) => kind === 'write' && outcome === 'ok')!
  const backMs = Number(record.faults[0]!.availableNs) / 1e6
  const withReads = (fromMs: number, toMs: number, result: Partial<Operation>): DrillRecord => ({
    ...record,
    operations: record.operations.map((operation) => {
      const afterMs = Number(operation.intendedNs) / 1e6 - backMs
      return operation.kind === 'read' && afterMs > fromMs && afterMs < toMs
        ? { ...operation, key, ...result }
        : operation
    }),
  })
  assert.match(statusAndReason(withReads(1000, 20_000, { stale: true })), /^fail .* missed existing keys/)
  assert.match(
    statusAndReason(withReads(1000, 5000, { stale: true })),
    /^unknown requests recovered .*, but reads still missed/,
  )
  const cached = withReads(-5000, -4000, { outcome: 'ok' })
  assert.match(statusAndReason(cached), /^unknown .*cache/)
  assert.equal(checked(cached).rpo['database']?.lostCount, null)
  const topology = { ...cached.runbook.topology, hasVerify: true }
  const verified = checked(withStackFacts({ ...cached, runbook: { ...cached.runbook, topology } }))
  assert.deepEqual([verified.verdict, verified.rpo['database']?.lostCount], ['pass', 0])
  const failing = withReads(0, 30_000, { outcome: 'failed' }).operations
  const operations = cached.operations.map((operation, index) => (index % 5 === 0 ? failing[index]! : operation))
  assert.match(
    statusAndReason(withStackFacts({ ...cached, operations, runbook: { ...cached.runbook, topology } })),
    /^fail requests had still not recovered/,
  )
})

test('an app that acknowledges failed writes fails without an rpo objective', async () => {
  const journal = checked(await modelledFailover({ respond: recoversAfter(0, 'lost') }))
  assert.equal(journal.verdict, 'fail')
  assert.match(objectivesOf(journal)[0]!.reason, /\d+ acknowledged writes were lost/)
  assert.match(objectivesOf(journal)[0]!.target!, /missing data/)
})

test('idle read-only connections do not pass even if their service has discarded another', async () => {
  const connections = { idle: 1, service: 'web', discardedBy: ['web'] } as const
  assert.equal(checked(await modelledFailover({ case: 'read-only', connections })).verdict, 'unknown')
})

test('the refused writes decide about a read-only connection on which no request fails', async () => {
  const record = await modelledFailover({ case: 'read-only', connections: { active: 1 }, holdMs: 38_000 })
  const last = record.evidence.connections![0]!
  function judge(atLimit: Refusals, refusals: Refusals): string {
    const connections = [
      { ...last, atMs: last.atMs - 10_000, refusals: atLimit },
      { ...last, refusals },
    ]
    const journal = measure({ ...record, evidence: { ...record.evidence, connections } })
    return `${journal.verdict} ${resultOf(journal, 'pool-recovery').reason} ${resultOf(journal, 'pool-untested').reason}`
  }
  const none = { total: 0, onOpen: 0 }
  assert.match(judge(none, none), /^pass .* sent no write .* No request wrote to the database/)
  assert.match(judge({ total: 5, onOpen: 5 }, { total: 9, onOpen: 9 }), /^fail .* still refused its writes/)
  assert.match(judge({ total: 5, onOpen: 5 }, { total: 5, onOpen: 5 }), /^unknown .* refused 5 writes/)
  assert.match(judge(none, { total: 4, onOpen: 0 }), /^unknown .* refused 4 writes/)
})

test('a topology that hides connections from the fault, or may lead to real data, is refused', async (context) => {
  const check = "workload: { check: { get: 'http://app/' } }"
  const refusals = [
    ['', `regions: { local: [app, db] }\noutside: [worker]\n${check}`, /every service in a region.*worker/],
    ['network_mode: service:db', `regions: { local: [app, db, worker] }\n${check}`, /database's network.*worker/],
    ['', 'regions: { local: [app, db, worker] }\nworkload: postgres://db/app', /requests to the app/],
    ['', `allow: { db: [internet-always] }\n${check}`, /a store without internet access/],
  ] as const
  for (const [setting, settings, expected] of refusals) {
    const folder = writeProject(context, {
      'docker-compose.yml': `services: { app: { image: notes, depends_on: [db] }, db: { image: postgres }, worker: { image: notes, ${setting} } }`,
      'topology.yaml': `compose: docker-compose.yml\ndependencies: { db: { url: postgres://db/app } }\n${settings}`,
    })
    const topology = await loadTopology(`${folder}/topology.yaml`)
    await assert.rejects(loadRunbook('database-failover', { ...withWrites, topology }), expected)
  }
})

test('a stand-in for a third party may be outside the regions, unless it names the database', async (context) => {
  const load = async (awaited: string) => {
    const folder = writeProject(context, {
      'docker-compose.yml': `services: { app: { image: notes, depends_on: [db, mail] }, db: { image: postgres }, mail: { image: notes, depends_on: [${awaited}] } }`,
      'topology.yaml': `compose: docker-compose.yml\ndependencies: { db: { url: postgres://db/app } }\noutside: [mail]\nworkload: { write: { put: 'http://app/{key}' } }`,
    })
    return loadRunbook('database-failover', { ...withWrites, topology: await loadTopology(`${folder}/topology.yaml`) })
  }
  await load('')
  await assert.rejects(load('db'), /every service in a region.*mail/)
})

test('a pause between scattered errors is no recovery', async () => {
  for (let seed = 1; seed <= 10; seed += 1)
    assert.equal(checked(await modelledFailover({ respond: failsRatio(0.03), seed })).verdict, 'fail', `seed ${seed}`)
})

/** Recovers after `recoveryMs`, and then fails one request at each of the times. */
function failsAt(timesMs: number[], recoveryMs = 1000): AppModel {
  return { respond: (afterMs) => (afterMs < recoveryMs || (afterMs > timesMs[0]! && timesMs.shift()) ? 'error' : 'ok') }
}

test('two errors long after the recovery are neither an outage nor a pass', async () => {
  for (const atMs of [12_000, 19_000]) {
    const journal = checked(await modelledFailover(failsAt([atMs, atMs + 300])))
    assert.equal(journal.verdict, 'unknown')
    assert.match(
      describeResult(journal),
      /^requests succeeded again after .*, but 2 of \d+ later requests failed(?!.*kept failing)/,
    )
  }
})

for (const [behavior, model] of Object.entries({
  recur: failsAt([14_000, 14_300, 19_000, 19_300]),
  'exceed the success rate': failsAt(Array.from({ length: 12 }, () => 19_000)),
  'follow a late recovery': failsAt([19_000, 19_300], 11_000),
  'come from a read-only connection': {
    ...failsAt([19_000, 19_000, 19_000, 19_000, 19_000, 19_000]),
    connections: { active: 1 },
  },
}))
  test(`late errors fail if they ${behavior}`, async () => {
    assert.match(statusAndReason(await modelledFailover(model)), /^fail/)
  })

test('a demotion that differs from a real one is never a failure, and an exempt account is never a pass', async () => {
  const stuck = await modelledFailover({
    case: 'read-only',
    respond: recoversAfter(Infinity),
    connections: { active: 1 },
  })
  const recovered = await modelledFailover({ case: 'read-only' })
  const judge = (record: DrillRecord, demotionDoubts: DemotionDoubts): string => {
    const journal = measure({ ...record, faults: [{ ...record.faults[0]!, demotionDoubts }] })
    return `${journal.verdict} ${resultOf(journal, 'app-recovery').reason}`
  }
  assert.match(judge(stuck, { hasUntrueRole: false }), /^fail/)
  assert.match(judge(stuck, { hasUntrueRole: true }), /^unknown .*asked the server for its role/)
  assert.match(judge(recovered, { hasUntrueRole: true }), /^pass/)
  for (const record of [stuck, recovered])
    assert.match(judge(record, { exemptAccount: 'root' }), /^unknown .*, but the app connects as root/)
})

test('a wait that is shorter than the objective gives unknown', async () => {
  const options = { ...withWrites, set: ['objectives.app-recovery=60s'] }
  for (const model of [{ respond: recoversAfter(Infinity) }, { connections: { hung: 1 } }])
    assert.equal(checked(await modelledFailover(model, options)).verdict, 'unknown')
})

test('missing evidence gives unknown', async () => {
  const record = await modelledFailover({})
  const unverified = { ...record, faults: record.faults.map((fault) => ({ ...fault, mode: undefined })) }
  const uncounted = { ...record, evidence: { ...record.evidence, connections: undefined } }
  assert.deepEqual([measure(unverified).verdict, measure(uncounted).verdict], ['unknown', 'unknown'])
})

test("the diagnosis separates the downtime from the app's time, and quotes its error", async () => {
  const record = await modelledFailover({ respond: recoversAfter(8000) })
  const logs = [1000, 4000, 7000].map((ms) => {
    const atNs = String(BigInt(record.faults[0]!.availableNs!) + BigInt(ns(ms)))
    return { atNs, service: 'app', text: 'Error: the pool is exhausted' }
  })
  const journal = measure({ ...record, logs })
  const seconds = Object.entries(phaseLengths(journal, 0)).map(([name, ms]) => `${name} ${Math.round(ms / 1000)}`)
  assert.deepEqual(seconds, ['database down 5', 'app recovery 8'])
  assert.equal(
    journal.incidents[0]?.diagnosis?.causes.findLast(({ topic }) => topic === 'outage')?.evidence?.text,
    logs[0]?.text,
  )
})

test('an error that is logged while requests succeed is not quoted as the cause', async () => {
  const record = await modelledFailover({ respond: recoversAfter(8000) })
  const logs = [4000, 7000, 7500, 15_000, 16_000, 17_000].map((ms) => {
    const atNs = String(BigInt(record.faults[0]!.availableNs!) + BigInt(ns(ms)))
    return { atNs, service: 'app', text: 'Error: no icon' }
  })
  const { causes } = measure({ ...record, logs }).incidents[0]!.diagnosis!
  assert.deepEqual(
    causes.flatMap(({ topic, evidence }) => (evidence ? topic : [])),
    ['logs'],
  )
})

test('a restart covers the app, but not the database or an unrelated service', async () => {
  assert.match(renderPlan(await loadRunbook('database-failover', withWrites)), /may restart: app\n/)
})

test('runbooks that could not be measured are refused', async () => {
  const refusals = [
    [{ ...withCheck, set: ['objectives.rpo=0s'] }, /rpo cannot be measured without writes\. Add a write/],
    [{ set: [], canApprove: false }, /needs an app with a dependency/],
  ] as const
  for (const [options, expected] of refusals) await assert.rejects(loadRunbook('database-failover', options), expected)
})

test('a restart during the failover leaves the recovery unproven', async () => {
  const record = await modelledFailover({ respond: recoversAfter(4000) }, withVerify)
  const failover = record.faults[0]!
  const atNs = `${BigInt(failover.availableNs!) + 15_000_000_000n}`
  const times = {
    firstNs: atNs,
    lastNs: atNs,
    healBeganNs: atNs,
    healedNs: atNs,
    mode: undefined,
    returnsBeforeHeal: false,
  }
  const restart = { ...failover, ...times, id: 'restart', kind: 'container-kill', target: 'app.local' }
  assert.match(statusAndReason({ ...record, faults: [failover, restart] }), /^unknown .*, but app\.local was restarted/)
})
