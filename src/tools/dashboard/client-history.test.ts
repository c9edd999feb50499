import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Operation } from '#schema/operation.ts'
import { eu, na } from '#test/fixtures/layouts.ts'
import { ClientHistory } from './client-history.ts'

type Effect = (seq: number, kind: Operation['kind']) => { readonly tookMs?: number; readonly fails?: boolean }

/** Sends 20 requests a second for 25 s. The effect applies from 5 s to 15 s. Lists the changes of the headline. */
function replay(effect: Effect) {
  const operations = Array.from({ length: 500 }, (_, seq) => {
    const kind = seq % 4 === 3 ? 'read' : 'write'
    const { tookMs = 5, fails = false } = seq >= 100 && seq < 300 ? effect(seq, kind) : {}
    const times = { intendedNs: String(seq * 50e6), doneNs: String(seq * 50e6 + tookMs * 1e6) }
    return { kind, ...times, outcome: fails ? 'failed' : 'ok', reason: 'HTTP 500' } as Operation
  }).sort((left, right) => Number(left.doneNs) - Number(right.doneNs))
  const history = new ClientHistory('drill')
  const client = history.clientOf(na, 1)
  const changes: string[] = []
  for (let nowMs = 200; nowMs < 25_000; nowMs += 200) {
    const count = operations.findIndex(({ doneNs }) => Number(doneNs) > nowMs * 1e6)
    history.add(client, operations.splice(0, count))
    const inFlight = operations.filter(({ intendedNs }) => Number(intendedNs) < nowMs * 1e6).length
    Object.assign(client, { readAtMs: nowMs, status: { running: true, inFlight } })
    const { condition } = history.headlineAt(nowMs)
    if (!changes.at(-1)?.startsWith(condition)) changes.push(`${condition} ${nowMs / 1000}`)
  }
  return { history, changes: changes.slice(1).join(', ') }
}

const cases: readonly (readonly [string, Effect, string])[] = [
  ['errors', () => ({ fails: true }), 'partly-down 5.2, down 5.4, serving 15.4'],
  [
    'timeouts that arrive after the recovery',
    () => ({ fails: true, tookMs: 3000 }),
    'slow 6, partly-down 8, down 8.2, serving 15.6',
  ],
  ['failing writes', (_, kind) => ({ fails: kind === 'write' }), 'partly-down 5.2, serving 15.4'],
  ['every third request failing', (seq) => ({ fails: seq % 3 === 0 }), 'partly-down 5.2, serving 18'],
  ['one hung connection', (seq) => (seq % 5 === 0 ? { fails: true, tookMs: 3000 } : {}), 'partly-down 8, serving 20.8'],
  ['latency', () => ({ tookMs: 300 }), 'slow 5.4, serving 15.6'],
]
for (const [name, effect, expected] of cases)
  test(`the headline follows ${name} without flickering`, () => assert.equal(replay(effect).changes, expected))

test('an outage is estimated from its first failed request to the next success', () => {
  const outages = replay(() => ({ fails: true, tookMs: 3000 })).history.endedOutagesAt(25_000)
  assert.deepEqual(
    outages.map(({ sinceMs, durationMs }) => [sinceMs, durationMs]),
    [[5000, 10_005]],
  )
})

test('a client that cannot be read is not serving, and one that is down is named', () => {
  const { history } = replay(() => ({}))
  assert.equal(history.headlineAt(30_000).condition, 'unknown')
  const client = history.clientOf(eu, 1)
  const times = { intendedNs: '24000000000', doneNs: '24001000000' }
  history.add(client, [{ kind: 'write', ...times, outcome: 'failed', reason: 'refused' } as Operation])
  client.readAtMs = 25_000
  const expected = { condition: 'partly-down', sinceMs: 24_000, detail: 'In eu: Every request fails: refused' }
  assert.deepEqual(history.headlineAt(25_000), expected)
})

test('silence after a failure is no recovery, even if a later request had succeeded before it', () => {
  const { changes } = replay((seq) => (seq === 101 ? {} : { fails: true, tookMs: seq === 100 ? 500 : 3000 }))
  assert.match(changes, /^partly-down 5.6, down 8.2, serving/)
})

test('an overloaded service that still completes its queue is not down', () => {
  const { changes } = replay((seq) => (seq > 150 && seq % 3 === 0 ? { fails: true } : { tookMs: 2000 }))
  assert.match(changes, /partly-down/)
  assert.doesNotMatch(changes, / down/)
})
