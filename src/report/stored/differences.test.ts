// Comparison of a stored journal with a recomputed one.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { diffJournalResults, diffJournals } from './differences.ts'
import { threeIncidents } from '#test/fixtures/planted-journals.ts'

const text = (value: unknown): string => JSON.stringify(value, null, 2)

void test('an incident is identified by ID rather than by index', () => {
  const before = threeIncidents()
  const [one, two, failback] = before.incidents
  assert.ok(one && two && failback)
  const after = { ...before, incidents: [one, { ...two, restoredMs: 2500 }, failback] }
  assert.deepEqual(diffJournals(before, after), [
    'incidents[two].restoredMs: the journal says 1900, the raw files say 2500',
  ])
})

void test('a missing incident is one difference and does not shift the others', () => {
  const before = threeIncidents()
  const after = { ...before, incidents: before.incidents.slice(1) }
  const [first, ...rest] = diffJournals(before, after)
  assert.match(first ?? '', /^incidents\[one\]: the journal says \{"id":"one",.*…, the raw files say nothing$/)
  assert.deepEqual(rest, [])
  assert.match(
    diffJournals({ incidents: [] }, { incidents: after.incidents })[0] ?? '',
    /^incidents\[two\]: the journal says nothing/,
  )
})

void test('a changed reason is identified by the path of its metric', () => {
  const reasons = (reason: string) => ({ unknown: { 'incidents[0].restoredMs': reason } })
  assert.deepEqual(diffJournals(reasons('a'), reasons('b')), [
    'unknown[incidents[0].restoredMs]: the journal says "a", the raw files say "b"',
  ])
})

void test('entries with duplicate names are compared by index', () => {
  const checks = (...reasons: readonly string[]) => ({ checks: reasons.map((reason) => ({ name: 'x', reason })) })
  assert.deepEqual(diffJournals(checks('a', 'b'), checks('a', 'c')), [
    'checks[1].reason: the journal says "b", the raw files say "c"',
  ])
})

void test('the first 20 differences are listed and the rest are counted', () => {
  const of = (value: number) => Array.from({ length: 30 }, () => value)
  assert.equal(diffJournals(of(1), of(2)).length, 21)
  assert.match(diffJournals(of(1), of(2)).at(-1) ?? '', /^and 10 more$/)
})

void test('comparing results ignores wording, but not statuses, counts or missing entries', () => {
  const worded = (wording: string) => ({
    rules: [{ id: 'rto', status: 'pass', reason: wording }],
    requests: { unknown: 1 },
    unknown: { 'rto.restoredMs': wording },
    dataSets: { stock: { rules: [{ reason: wording }], incidents: [{ id: 'one', title: wording }] } },
  })
  const paths = (change: object): readonly unknown[] =>
    diffJournalResults({ ...worded('old'), ...change }, text(worded('new'))).map(
      (difference) => difference.split(':')[0],
    )
  assert.deepEqual(paths({}), [])
  assert.deepEqual(paths({ rules: [{ id: 'rto', status: 'fail', reason: 'old' }] }), ['rules[rto].status'])
  assert.deepEqual(paths({ rules: [] }), ['rules[rto]'])
  assert.deepEqual(paths({ requests: { unknown: 2 } }), ['requests.unknown'])
  assert.deepEqual(paths({ unknown: {} }), ['unknown[rto.restoredMs]'])
  assert.deepEqual(diffJournalResults(null, '{}'), ['journal.json is not valid JSON'])
})
