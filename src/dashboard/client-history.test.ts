import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { type Operation, operation } from '#schema/load/operation.ts'
import type { Area } from '#schema/topology/sites.ts'
import { eu, na } from '#test/fixtures/layouts.ts'
import { goldenJournal } from '#test/fixtures/recordings.ts'
import { ClientHistory } from './client-history.ts'

type Behavior = (seq: number, kind: Operation['kind']) => { readonly tookMs?: number; readonly fails?: boolean }

const criteria = { 'steady-state-hypothesis': { 'success-rate': 0.99, p99: 1000 }, hasEpochs: false }

/** Sends 20 requests a second for 40 s. The behavior applies from 5 s to 25 s. */
function operationsWith(behavior: Behavior): Operation[] {
  return Array.from({ length: 800 }, (_, seq) => {
    const kind = seq % 4 === 3 ? 'read' : 'write'
    const { tookMs = 5, fails = false } = seq >= 100 && seq < 500 ? behavior(seq, kind) : {}
    const times = { intendedNs: `${seq * 50e6}`, startedNs: null, sentNs: null, doneNs: `${seq * 50e6 + tookMs * 1e6}` }
    return { seq, kind, ...times, outcome: fails ? 'failed' : 'ok', reason: 'HTTP 500' } as Operation
  })
}

/** Lists the changes of the headline. */
function replay(operations: readonly Operation[], untilMs = 40_000, history = new ClientHistory('d'), area: Area = na) {
  const client = history.clientOf(area, 1)
  const unread = operations.toSorted((left, right) => Number(left.doneNs) - Number(right.doneNs))
  const changes: string[] = []
  for (let nowMs = 200; nowMs <= untilMs; nowMs += 200) {
    history.add(client, unread.splice(0, unread.findLastIndex(({ doneNs }) => Number(doneNs) <= nowMs * 1e6) + 1))
    client.outages.expect(operations.filter(({ intendedNs }) => Number(intendedNs) < nowMs * 1e6).length, nowMs)
    client.outages.judge(nowMs, criteria)
    const { condition } = history.stateAt(nowMs)
    if (!changes.at(-1)?.startsWith(condition)) changes.push(`${condition} ${nowMs / 1000}`)
  }
  return { history, changes: changes.slice(1).join(', ') }
}

const cases: readonly (readonly [string, Behavior, string])[] = [
  ['errors', () => ({ fails: true }), 'down 5.2, recovering 26.2, serving 28'],
  [
    'timeouts that arrive after the recovery',
    () => ({ fails: true, tookMs: 8000 }),
    'down 6.4, recovering 26.2, serving 28',
  ],
  [
    'failing writes',
    (_, kind) => ({ fails: kind === 'write' }),
    'down 5.2, partly-down 5.4, recovering 26, serving 28',
  ],
  ['every third request failing', (seq) => ({ fails: seq % 3 === 0 }), 'partly-down 6.2, recovering 26, serving 28'],
  [
    'one hung connection',
    (seq) => (seq % 5 === 0 ? { fails: true, tookMs: 3000 } : {}),
    'slow 8.2, partly-down 9.2, recovering 26, serving 27.6',
  ],
  ['latency above the limit', () => ({ tookMs: 1500 }), 'down 6.4, slow 6.6, recovering 26.2, serving 28'],
  [
    'slow writes, which count as failed while they are in flight',
    (seq, kind) => ({ tookMs: kind === 'write' ? 1050 + 300 * Number(seq % 20 < 8) : 5 }),
    'slow 6.2, recovering 26, serving 28',
  ],
  ['latency within the limit', () => ({ tookMs: 300 }), ''],
  ['sporadic errors', (seq) => ({ fails: seq % 50 === 0 }), ''],
]
for (const [name, behavior, expected] of cases)
  test(`the headline follows ${name} without flickering`, () =>
    assert.equal(replay(operationsWith(behavior)).changes, expected))

test('an outage that is longer than the retained operations keeps its start', () => {
  for (const tookMs of [5, 8000]) {
    const outages = replay(operationsWith(() => ({ fails: true, tookMs }))).history.endedOutages()
    assert.deepEqual(
      outages.map(({ sinceMs, durationMs }) => [sinceMs, durationMs]),
      [[5000, 19_975]],
    )
  }
})

test('a client that cannot be read is not serving, and one that is down is named', () => {
  const { history } = replay(
    operationsWith(() => ({})),
    10_000,
  )
  assert.equal(history.stateAt(15_000).condition, 'unknown')
  replay(
    operationsWith(() => ({ fails: true })),
    10_000,
    history,
    eu,
  )
  const expected = { condition: 'partly-down', sinceMs: 5000, detail: 'In eu: Every request fails: HTTP 500' }
  assert.deepEqual(history.stateAt(10_000), expected)
})

test('an overloaded service that still completes its queue is not down', () => {
  const { changes } = replay(operationsWith((seq) => (seq > 150 && seq % 3 === 0 ? { fails: true } : { tookMs: 2000 })))
  assert.match(changes, /partly-down/)
  assert.doesNotMatch(changes, / down/)
})

test("a real outage begins and ends as in the drill's report, in each area", async () => {
  const { incidents, loadNs } = await goldenJournal('sentinel')
  const { t0, areas } = incidents[0]!
  const sinceStart = (ns: string | null): string | null => ns && `${BigInt(ns) - BigInt(loadNs!.from)}`
  const lines = gunzipSync(readFileSync('test/corpus/golden/sentinel/ops.ndjson.gz')).toString().trim().split('\n')
  const operations = lines.map((line) => {
    const recorded = operation.parse(JSON.parse(line))
    for (const key of ['intendedNs', 'startedNs', 'doneNs'] as const) recorded[key] = sinceStart(recorded[key])!
    return recorded
  })
  const faultMs = Number(sinceStart(t0.ns)) / 1e6
  // The dashboard has no probe writes, so it is precise only to a few gaps between operations.
  const toleranceMs = 250
  for (const [area, { restoredMs }] of Object.entries(areas)) {
    const [outage, ...others] = replay(
      operations.filter((candidate) => candidate.area === area && !candidate.probe),
    ).history.endedOutages()
    assert.deepEqual(others, [])
    assert.ok(Math.abs(outage!.sinceMs - faultMs) < toleranceMs, `${area}: from ${outage!.sinceMs} ms`)
    const endErrorMs = outage!.sinceMs + outage!.durationMs - faultMs - restoredMs!
    assert.ok(Math.abs(endErrorMs) < toleranceMs, `${area}: ${endErrorMs} ms`)
  }
})
