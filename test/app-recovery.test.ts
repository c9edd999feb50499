// Measures models of working and broken apps under the runbook database-failover.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DrillRecord } from '#harness/measure/record.ts'
import type { Operation } from '#schema/operation.ts'
import { withStackFacts } from '#harness/record/stack-facts.ts'
import { renderPlan } from '#harness/drill/plan.ts'
import { renderJunit } from '#harness/report/junit.ts'
import { renderMarkdown } from '#harness/report/markdown.ts'
import { renderTerminalReport } from '#harness/report/screen.ts'
import { loadTopology } from '#harness/runbook/topology-file.ts'
import { loadRunbook, parseRunbook } from '#harness/runbook/validate.ts'
import type { Journal, Verdict } from '#schema/journal.ts'
import { toDrillFiles } from './checker/as-files.ts'
import { differences, journalFile } from './checker/journal-metrics.ts'
import { computeCheckerMetrics } from './checker/metrics.ts'
import { writeProject } from './fixtures/compose-project.ts'
import { ns, starvedSamples } from './fixtures/histories.ts'
import { measure, phaseLengths } from './fixtures/measure.ts'
import {
  type AppModel,
  modelledFailovers,
  recoversAfter,
  withCheck,
  withWrites,
} from './fixtures/modelled-failovers.ts'
import { objectivesOf } from '#harness/report/rules.ts'

/** Also compares the journal with the independent checker. */
function checked(record: DrillRecord): Journal {
  const [journal, files] = [measure(record), toDrillFiles(record)]
  assert.deepEqual(differences(computeCheckerMetrics(files), journalFile.parse(journal)), [])
  return journal
}

const withVerify = { ...withWrites, topology: { ...withWrites.topology, hasVerify: true } }

const failsRatio = (ratio: number) => (afterMs: number, chance: number) =>
  afterMs < 0 || chance < ratio ? 'error' : 'ok'

const apps: Readonly<Record<string, readonly [AppModel, Verdict, RegExp]>> = {
  'recovers in time': [{ respond: recoversAfter(8500) }, 'pass', /silent +met +8\.\d+ s/],
  'exits only because of the heal': [{ exitsAfterMs: 20_500 }, 'pass', /^(?!.*exit)/s],
  'recovers too late': [{ respond: recoversAfter(11_500) }, 'fail', /silent +missed +11\.\d+ s/],
  'recovers only through the heal': [{ respond: recoversAfter(20_000) }, 'fail', /still down after (19|20)/],
  'hangs until the heal': [{ respond: recoversAfter(20_000, 'hang') }, 'fail', /still down after 1[67]/],
  'has connections that hang behind spare ones': [
    { connections: { hung: 2 } },
    'fail',
    /2 connections to the old server hung/,
  ],
  'keeps connecting to the old address': [{ connections: { connecting: 1 } }, 'fail', /old address/],
  'fails a tenth of the requests': [{ respond: failsRatio(0.1) }, 'fail', /silent +missed +still down/],
  'crashes and is restarted by Docker': [
    { exitsAfterMs: -4000 },
    'fail',
    /exited with code 1 \(app\.local: Error: read ECONNRESET/,
  ],
  'does not need the database': [{ respond: () => 'ok' }, 'unknown', /succeeded while the database was down/],
  'bypasses a pool that has keepalives': [{ connections: { used: 0 } }, 'unknown', /none of the app's 10 open/],
  'has only busy connections': [{ connections: { spare: 0 } }, 'unknown', /every connection was busy/],
  'has a second, unused pool': [{ connections: { idle: 9 } }, 'unknown', /kept 9 broken connections/],
}

for (const [behavior, [model, verdict, expected]] of Object.entries(apps))
  for (const [workload, options] of Object.entries({ writes: withVerify, 'a check': withCheck }))
    test(`with ${workload}, an app that ${behavior}: ${verdict}, and the other modes are met`, async () => {
      const journal = checked(await modelledFailovers(model, options))
      const summary = renderTerminalReport(journal, 'drill')
      assert.equal(journal.verdict, verdict, summary)
      assert.match(summary, expected)
      assert.match(summary, /reset +met .* new-address +met /s)
      assert.ok(journal.incidents.every(({ cause }) => cause === 'fault'))
    })

const relapses = (afterMs: number) => (afterMs < 0 || (afterMs > 32_000 && afterMs < 35_000) ? 'error' : 'ok')

for (const [behavior, model, starvedStatus, text] of [
  ['recovers too late', { respond: recoversAfter(18_500) }, 'unknown', /18\.\d+ s/],
  ['goes down again', { respond: relapses }, 'unknown', /went down again/],
  ['has hung connections', { connections: { hung: 2 } }, 'unknown', /2 connections hung/],
  ['crashes', { exitsAfterMs: -4000 }, 'missed', /exited/],
  ['loses writes', { respond: recoversAfter(0, 'lost') }, 'missed', /writes lost/],
] as const)
  test(`an app that ${behavior} is ${starvedStatus} on an overloaded machine, and missed on a busy one`, async () => {
    const record = await modelledFailovers(model, { ...withWrites, set: ['wait=38s'] })
    const silentRow = (waitMs: number) =>
      measure({ ...record, samples: starvedSamples(0, 100_000, waitMs, ['app.local']) }).tables![0]!.rows[1]!
    assert.deepEqual([silentRow(800)[1], silentRow(200)[1]], [starvedStatus, 'missed'])
    assert.match(silentRow(800).join(' '), text)
  })

test('an app without persistent connections passes only with writes', async () => {
  const model = { connections: { open: 0, used: 0 } }
  assert.equal(checked(await modelledFailovers(model)).verdict, 'pass')
  assert.equal(checked(await modelledFailovers(model, withCheck)).verdict, 'unknown')
})

test('reads that hide the database behind a cache or a 404 do not pass', async () => {
  const record = await modelledFailovers({})
  const { key } = record.operations.find(({ kind, outcome }) => kind === 'write' && outcome === 'ok')!
  const backMs = Number(record.faults[1]!.databaseBackNs) / 1e6
  const withReads = (fromMs: number, toMs: number, result: Partial<Operation>): DrillRecord => ({
    ...record,
    operations: record.operations.map((operation) => {
      const afterMs = Number(operation.intendedNs) / 1e6 - backMs
      return operation.kind === 'read' && afterMs > fromMs && afterMs < toMs
        ? { ...operation, key, ...result }
        : operation
    }),
  })
  const silentRow = (changed: DrillRecord): string => measure(changed).tables![0]!.rows[1]!.join(' ')
  assert.match(silentRow(withReads(1000, 20_000, { stale: true })), /^silent missed .* missed existing keys/)
  assert.match(silentRow(withReads(1000, 5000, { stale: true })), /^silent unknown reads still missed/)
  const cached = withReads(-5000, -4000, { outcome: 'ok' })
  assert.match(silentRow(cached), /^silent unknown .*cache/)
  assert.equal(checked(cached).rpo['database']?.lostCount, null)
  const topology = { ...cached.runbook.topology, hasVerify: true }
  const verified = checked(withStackFacts({ ...cached, runbook: { ...cached.runbook, topology } }))
  assert.deepEqual([verified.verdict, verified.rpo['database']?.lostCount], ['unknown', 0])
})

test('an app that acknowledges failed writes fails without an rpo objective', async () => {
  const journal = checked(await modelledFailovers({ respond: recoversAfter(0, 'lost') }))
  assert.equal(journal.verdict, 'fail')
  assert.match(objectivesOf(journal)[0]!.reason, /\d+ acknowledged writes lost \(silent\)/)
  assert.match(objectivesOf(journal)[0]!.target!, /missing data/)
})

test('idle read-only connections pass only in a pool that the workload covers and that discarded one', async () => {
  const record = await modelledFailovers({})
  const readOnlyResult = (...idle: number[]) => {
    const faults = record.faults.map((fault, index) => ({
      ...fault,
      connections: { ...fault.connections!, idle: idle[index]! },
    }))
    return checked({ ...record, faults }).tables![0]!.rows[2]![1]
  }
  assert.equal(readOnlyResult(0, 0, 9, 0), 'met')
  assert.equal(readOnlyResult(0, 0, 10, 0), 'unknown')
  assert.equal(readOnlyResult(0, 9, 9, 9), 'unknown')
})

test('the summary explains all four modes', async () => {
  const record = await modelledFailovers({})
  const faults = record.faults.map((fault) => ({ ...fault, connections: { ...fault.connections!, hung: 1 } }))
  assert.equal(renderTerminalReport(measure({ ...record, faults }), '').match(/to the old server hung/g)?.length, 4)
})

test('a topology that hides connections from the fault is refused', async (context) => {
  const check = "workload: { check: { get: 'http://app/' } }"
  const refusals = [
    ['', `regions: { local: [app, db] }\noutside: [worker]\n${check}`, /every service in a region.*worker/],
    ['network_mode: service:db', `regions: { local: [app, db, worker] }\n${check}`, /database's network.*worker/],
    ['', 'regions: { local: [app, db, worker] }\nworkload: postgres://db/app', /requests to the app/],
  ] as const
  for (const [setting, settings, expected] of refusals) {
    const folder = writeProject(context, {
      'docker-compose.yml': `services: { app: { image: notes, depends_on: [db] }, db: { image: postgres }, worker: { image: notes, ${setting} } }`,
      'topology.yaml': `compose: docker-compose.yml\ndatabase: postgres://db/app\n${settings}`,
    })
    const topology = await loadTopology(`${folder}/topology.yaml`)
    await assert.rejects(loadRunbook('database-failover', { ...withWrites, topology }), expected)
  }
})

test('a pause between scattered errors is no recovery', async () => {
  for (let seed = 1; seed <= 10; seed += 1)
    assert.equal(checked(await modelledFailovers({ respond: failsRatio(0.03), seed })).verdict, 'fail', `seed ${seed}`)
})

test('a wait that is shorter than the objective gives unknown', async () => {
  const options = { ...withWrites, set: ['objectives.app-recovery=60s'] }
  for (const model of [{ respond: recoversAfter(20_000) }, { connections: { hung: 1 } }])
    assert.equal(checked(await modelledFailovers(model, options)).verdict, 'unknown')
})

test('missing evidence gives unknown', async () => {
  const record = await modelledFailovers({})
  for (const key of ['connections', 'databaseBackNs']) {
    const partial = { ...record, faults: record.faults.map((fault) => ({ ...fault, [key]: undefined })) }
    assert.equal(measure(partial).verdict, 'unknown')
  }
})

test("the diagnosis separates the downtime from the app's time, and quotes its error", async () => {
  const record = await modelledFailovers({ respond: recoversAfter(8000) })
  const logs = [1000, 4000, 7000].map((ms) => {
    const atNs = String(BigInt(record.faults[1]!.databaseBackNs!) + BigInt(ns(ms)))
    return { atNs, service: 'app', text: 'Error: the pool is exhausted' }
  })
  const journal = measure({ ...record, logs })
  const seconds = Object.entries(phaseLengths(journal, 1)).map(([name, ms]) => `${name} ${Math.round(ms / 1000)}`)
  assert.deepEqual(seconds, ['database down 5', 'app recovery 8'])
  assert.equal(journal.incidents[1]?.diagnosis?.causes[0]?.evidence?.text, logs[0]?.text)
})

test('every output has the modes, and states what was not tested', async () => {
  const journal = measure(await modelledFailovers({}, withCheck))
  const reports = [renderTerminalReport(journal, ''), renderMarkdown(journal)]
  for (const report of reports) assert.match(report, /RPO\W+not measured: replace "check"/)
  for (const report of [...reports, renderJunit(journal)]) {
    assert.match(report, /read-only\W+not tested\W+the read-only mode needs a workload with a write request/)
    assert.match(report, /Writes were not tested.*own failover was emulated/s)
  }
  assert.equal(journal.steps.filter(({ skipped }) => skipped !== undefined).length, 4)
})

test('a restart covers the app, but not the database or an unrelated service', async () => {
  assert.match(renderPlan(await loadRunbook('database-failover', withWrites)), /restarts app\.local; not measured/)
})

test('runbooks that could not be measured are refused', async () => {
  const refusals = [
    [{ ...withCheck, set: ['objectives.rpo=0s'] }, /rpo cannot be measured without writes\. Replace "check"/],
    [{ ...withWrites, set: ['objectives.longest-gap=9s'] }, /Remove the restart steps/],
    [{ set: [], canApprove: false }, /needs an app with a managed database/],
  ] as const
  for (const [options, expected] of refusals) await assert.rejects(loadRunbook('database-failover', options), expected)
  const methods = {
    '{ fault: { id: one, kind: database-failover } }, { restart: apps }': /Add "heal: one" before it/,
    '{ parallel: [{ hold: 5s }, { restart: apps }] }': /Move it out of the parallel step/,
    '{ restart: apps, until: recovered }': /"until" only in a hold step/,
  }
  for (const [steps, expected] of Object.entries(methods)) {
    const text = `title: A drill\nload: { rate: 30/s }\nmethod: [${steps}]`
    assert.throws(() => parseRunbook('book.yaml', text, withWrites), expected)
  }
})
