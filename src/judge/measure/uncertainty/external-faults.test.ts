// An external fault is a separate incident. It does not count toward objectives, but it prevents a pass.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { FaultRecord, Journal } from '#schema/journal/journal.ts'
import { renderTerminalReport } from '#report/terminal/screen.ts'
import { goodRecord, ns, recordOf, regularOperations } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import type { WorldDifferences } from '#schema/record/evidence.ts'
import { objectivesOf } from '#report/content/rules.ts'
import { reasonOf, statusOf } from '#test/fixtures/results.ts'
import type { DrillRecord } from '../record.ts'

const cut = { fault: { id: 'cut', kind: 'partition', target: 'region a' } }
const endMs = 60_000

function outsideFault(fromMs: number, toMs: number | null): FaultRecord {
  const [template] = goodRecord().faults
  assert.ok(template)
  const endNs = toMs === null ? null : ns(toMs)
  return {
    ...template,
    id: 'docker-pause.1',
    kind: 'docker-pause',
    target: 'app.a',
    outside: true,
    firstNs: ns(fromMs),
    lastNs: ns(fromMs),
    healBeganNs: endNs,
    healedNs: endNs,
    healProof: endNs === null ? null : 'container app.a was unpaused',
  }
}

/** A drill with a partition at 30 s and the outages in `out`. */
function record(out: readonly (readonly [number, number])[], outside: readonly FaultRecord[]): DrillRecord {
  const plan = [
    [0, { hold: '30s' }],
    [30_000, cut],
    [31_000, { hold: '20s', expect: { failed: 400 } }],
    [51_000, { heal: 'cut' }],
    [52_000, { hold: '8s' }],
  ] as const
  const baseRecord = recordOf(plan, regularOperations({ everyMs: 100, endMs, out, epochs: [31_000] }), {
    objectives: { rto: '3s', 'longest-gap': '3s', 'rto-first-write': '3s' },
    endMs,
  })
  return { ...baseRecord, faults: [...baseRecord.faults, ...outside] }
}

const checkOf = (journal: Journal, id: string): string => `${statusOf(journal, id)}: ${reasonOf(journal, id)}`
const short = [30_000, 31_000] as const

void test('an external outage is a separate incident and does not affect the RTO', () => {
  const alone = measure(record([short], []))
  assert.deepEqual(
    [alone.rto.incident, statusOf(alone, 'rto'), statusOf(alone, 'longest-gap')],
    ['cut', 'pass', 'pass'],
  )
  const journal = measure(record([[10_000, 15_000], short], [outsideFault(10_000, 15_000)]))
  assert.deepEqual(
    journal.incidents.map(({ id, cause, title }) => [id, cause, title]),
    [
      ['docker-pause.1', 'outside', 'docker-pause of app.a, external to this drill'],
      ['cut', 'fault', 'partition of region a'],
    ],
  )
  assert.deepEqual([journal.rto.incident, journal.rto.restoredMs], ['cut', alone.rto.restoredMs])
  assert.ok((journal.incidents[0]?.restoredMs ?? 0) >= 4900)
  assert.deepEqual([statusOf(journal, 'rto'), statusOf(journal, 'longest-gap')], ['pass', 'unknown'])
  assert.match(checkOf(journal, 'unexplained-incidents'), /^pass/)
  assert.equal(
    checkOf(journal, 'no-interference'),
    'unknown: external interference: docker-pause of app.a from 10.00 s to 15.00 s into the load (docker-pause.1); repeat the drill without it',
  )
  assert.equal(journal.verdict, 'unknown')
})

void test('even a harmless external fault makes the verdict unknown', () => {
  const journal = measure(record([short], [outsideFault(10_000, 10_500)]))
  assert.deepEqual([statusOf(journal, 'rto'), journal.verdict], ['pass', 'unknown'])
})

void test('an objective missed during or shortly after an external fault is unknown', () => {
  const long = [30_000, 36_000] as const
  const without = measure(record([long], []))
  const names = ['rto', 'rto-first-write', 'longest-gap', 'expect step 3: failed']
  assert.deepEqual(
    names.map((name) => statusOf(without, name)),
    ['fail', 'fail', 'fail', 'pass'],
  )
  for (const [fromMs, toMs] of [
    [10_000, 15_000],
    [32_000, null],
    [35_000, 50_000],
  ] as const) {
    const journal = measure(record([long], [outsideFault(fromMs, toMs)]))
    assert.deepEqual(
      names.slice(0, 3).map((name) => statusOf(journal, name)),
      ['unknown', 'unknown', 'unknown'],
    )
    assert.match(
      objectivesOf(journal)[0]?.reason ?? '',
      /^5\.90-6\.06 s.*, but with external interference: docker-pause of app\.a from/,
    )
    assert.equal(journal.verdict, 'unknown')
  }
  const later = measure(record([long], [outsideFault(45_000, 46_000)]))
  assert.deepEqual([statusOf(later, 'rto'), later.verdict], ['fail', 'fail'])
  const failed = measure(record([[30_000, 45_000]], [outsideFault(40_000, 44_000)]))
  assert.equal(statusOf(failed, 'expect step 3: failed'), 'unknown')
  assert.equal(statusOf(measure(record([[30_000, 45_000]], [])), 'expect step 3: failed'), 'fail')
})

void test('an outage shortly after an external fault is attributed to that fault', () => {
  // The fault itself causes no errors, so the later outage is a separate incident.
  const fault = { ...outsideFault(8000, 11_000), target: 'redis.c' }
  const journal = measure(record([[13_000, 17_000], short], [fault]))
  assert.deepEqual(
    journal.incidents.map(({ id, cause }) => [id, cause]),
    [
      ['docker-pause.1', 'outside'],
      ['heal-of-docker-pause.1', 'outside'],
      ['cut', 'fault'],
    ],
  )
  assert.deepEqual([journal.rto.incident, statusOf(journal, 'rto')], ['cut', 'pass'])
})

void test('times are relative to the start of the load if the only incident is external', () => {
  const plan = [[0, { hold: '60s' }]] as const
  const base = recordOf(plan, regularOperations({ everyMs: 100, endMs }), { endMs })
  const journal = measure({ ...base, faults: [outsideFault(10_000, 15_000)] })
  assert.equal(journal.incidents.length, 1)
  assert.match(renderTerminalReport(journal, 'x'), /! external .* from 10\.00 s to 15\.00 s into the load/)
  const moment = { ...outsideFault(10_000, 10_000), momentary: true }
  assert.match(
    renderTerminalReport(measure({ ...base, faults: [moment] }), 'x'),
    /! external .*\), 10\.00 s into the load, external/,
  )
})

void test('an outage caused only by an external fault is reported with its recovery time', () => {
  const plan = [[0, { hold: '60s' }]] as const
  const operations = regularOperations({ everyMs: 100, endMs, out: [[10_000, 12_000]] })
  const base = recordOf(plan, operations, { endMs })
  const journal = measure({ ...base, faults: [outsideFault(10_000, 12_000)] })
  assert.equal(journal.rto.restoredMs, null)
  const screen = renderTerminalReport(journal, 'x')
  assert.match(screen, /RTO restored +none \(excluding external faults\)/)
  assert.match(screen, /docker-pause\.1 +10\.00 s .*-2\.\d+ s.*\n.* outside: docker-pause of app\.a, extern/)
})

void test('an external fault needs no heal step and is listed separately from injected faults', () => {
  const journal = measure(record([short], [outsideFault(10_000, null)]))
  assert.equal(checkOf(journal, 'faults-active'), 'pass: cut')
  const screen = renderTerminalReport(journal, 'folder')
  assert.match(
    screen,
    /! external +docker-pause of app\.a \(docker-pause\.1\), from 10\.00 s on, external to this drill/,
  )
  assert.match(screen, /faults +partition of region a, docker-pause of app\.a \(external\)/)
})

void test('the external interference check is unknown if it was not recorded', () => {
  const base = record([short], [])
  const journal = measure({ ...base, evidence: {} })
  assert.equal(checkOf(journal, 'no-interference'), 'unknown: the evidence is missing from the record')
})

void test('externally killed containers and dead clients make the final world check unknown', () => {
  const base = record([short], [])
  const killed = { ...outsideFault(10_000, null), target: 'dns.b, dns.c' }
  const statusWith = (
    dead: readonly string[],
    faults: readonly FaultRecord[],
    more: Partial<WorldDifferences> = {},
  ): string => {
    const world = { dead, state: [], left: [], hasSeveralPrimaries: false, ...more }
    return statusOf(measure({ ...base, faults, evidence: { ...base.evidence, world } }), 'world-recovered')
  }
  assert.equal(statusWith([], [killed]), 'pass')
  assert.equal(statusWith(['dns.b', 'client.na'], [killed]), 'unknown')
  assert.equal(statusWith(['dns.b', 'app.a'], [killed]), 'fail')
  assert.equal(statusWith(['dns.b'], [{ ...killed, healedNs: killed.firstNs }]), 'fail')
  assert.equal(statusWith(['dns.b'], [{ ...killed, outside: false }]), 'fail')
  assert.equal(statusWith(['dns.b'], [killed], { left: ['link change x is in force'] }), 'fail')
  // After a Docker restart, no container is running and there is no primary.
  assert.equal(statusWith(['dns.b'], [killed], { state: ['no epoch is active'] }), 'unknown')
  assert.equal(
    statusWith(['dns.b'], [killed], {
      state: ["gate.b accepts writes outside the primary's region"],
      hasSeveralPrimaries: true,
    }),
    'fail',
  )
  assert.equal(statusWith(['client.na'], [killed], { state: ['no epoch is active'] }), 'fail')
  assert.equal(statusWith([], [killed], { state: ['no epoch is active'] }), 'fail')
})
