// Turns a table of examples into tests. Each example is a whole record, and is measured as a drill would be.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { isInstantError, toClientOperation } from '#judge/measure/history/operations.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { policy } from '#judge/policy.ts'
import type { Excuse, Rule } from '#judge/rules/rule.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { resultOf, type RuleStatus } from '#schema/journal/rules.ts'
import type { Operation } from '#schema/load/operation.ts'
import { ns, starvedSamples } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { withOutsideFault } from './records.ts'

interface Example {
  readonly title: string
  readonly record: DrillRecord
  readonly status: RuleStatus
  /** A part of the result's reason. */
  readonly reason: string
  /** The causes that make this failure `unknown`. It must still fail with all the others. */
  readonly excuses: readonly Excuse[]
}

/** By the ID of a rule. */
export type Examples = Readonly<Record<string, readonly Example[]>>

const exampleWith =
  (status: RuleStatus) =>
  (title: string, record: DrillRecord, reason: string, ...excuses: Excuse[]): Example => ({
    title,
    record,
    status,
    reason,
    excuses,
  })

export const passes = exampleWith('pass')
export const fails = exampleWith('fail')
export const isUnknown = exampleWith('unknown')
export const warns = exampleWith('warning')
export const doesNotApply = exampleWith('not-applicable')

/** One stall of 1 ms in every second, between two operations. */
const stalls = Array.from({ length: 100 }, (_, second) => {
  const fromMs = second * 1000 + 75
  return { part: 'wan', kind: 'stall', fromNs: ns(fromMs), toNs: ns(fromMs + 1), ms: 1 } as const
})

/** Waiting for a CPU explains an error only if the request has waited too. */
function delayInstantError(operation: Operation): Operation {
  if (!isInstantError(toClientOperation(operation, 0n))) return operation
  const doneNs = BigInt(operation.doneNs) + BigInt(policy.instantErrorMs * 1e6)
  return { ...operation, doneNs: String(doneNs) }
}

/** `add` puts the evidence of a cause into a record, and leaves the outcomes of its operations as they are. */
const causes: Record<Excuse, { readonly add: (record: DrillRecord) => DrillRecord; readonly evidence: string }> = {
  'outside-fault': {
    add: (record) => withOutsideFault(record, { kind: 'docker-pause' }),
    evidence: 'but with external interference: docker-pause',
  },
  stall: { add: (record) => ({ ...record, stalls }), evidence: 'but the machine or the WAN stalled' },
  cpu: {
    add: (record) => ({
      ...record,
      operations: record.operations.map(delayInstantError),
      samples: starvedSamples(0, Infinity, 1000, ['neighbour.elsewhere']),
    }),
    evidence: 'or use a faster machine',
  },
  'rate-limit': {
    add: (record) => ({
      ...record,
      operations: record.operations.map((operation) =>
        operation.outcome === 'ok' ? operation : { ...operation, status: 429 },
      ),
    }),
    evidence: 'but the app limited the request rate',
  },
  'host-loss': {
    add: (record) => withOutsideFault(record, { kind: 'host-loss', target: 'worker', regions: [] }),
    evidence: 'but host worker had been lost',
  },
}

const journals = new WeakMap<DrillRecord, Journal>()

function verify(id: string, record: DrillRecord, status: RuleStatus, reason: string): void {
  const journal = journals.get(record) ?? measure(record)
  journals.set(record, journal)
  const result = resultOf(journal, id)
  const found = `found ${result.status}: ${result.reason}`
  assert.equal(result.status, status, found)
  assert.ok(result.reason.includes(reason), found)
  assert.doesNotMatch(result.reason, /internal error|undefined|NaN/)

  const isElsewhere = (wanted: RuleStatus) => journal.rules.some((other) => other !== result && other.status === wanted)
  const verdict = (['fail', 'unknown'] as const).find((bad) => status === bad || isElsewhere(bad)) ?? 'pass'
  assert.equal(journal.verdict, verdict)
}

function testExcuses(id: string, { title, record, excuses }: Example): void {
  for (const excuse of excuses)
    test(`unknown: ${title}, excused by ${excuse}`, () =>
      verify(id, causes[excuse].add(record), 'unknown', causes[excuse].evidence))

  // The loss of a host is also a fault from outside.
  const accepted = excuses.includes('outside-fault') ? [...excuses, 'host-loss'] : excuses
  const others = (Object.keys(causes) as Excuse[]).filter((excuse) => !accepted.includes(excuse))
  if (others.length === 0) return
  test(`fail: ${title}, despite ${others.join(', ')}`, () => {
    const disturbed = others.reduce((changed, excuse) => causes[excuse].add(changed), record)
    verify(id, disturbed, 'fail', '')
  })
}

/** Also fails for a rule that lacks an example that passes, one that does not, or one for an excuse that it accepts. */
export function testExamples(rules: readonly Pick<Rule, 'id' | 'excusedBy'>[], examples: Examples): void {
  test('there are examples for exactly these rules', () =>
    assert.deepEqual(Object.keys(examples).toSorted(), rules.map(({ id }) => id).toSorted()))

  for (const { id, excusedBy } of rules)
    describe(id, () => {
      const own = examples[id] ?? []
      test('has an example that passes, one that does not, and one for each excuse', () => {
        const statuses = new Set(own.map(({ status }) => status))
        assert.ok(statuses.has('pass'), 'no example passes')
        assert.ok(statuses.has('fail') || statuses.has('unknown') || statuses.has('warning'), 'every example passes')
        assert.deepEqual(new Set(own.flatMap(({ excuses }) => excuses)), new Set(excusedBy))
      })
      for (const example of own) {
        const { title, record, status, reason } = example
        test(`${status}: ${title}`, () => verify(id, record, status, reason))
        if (status === 'fail') testExcuses(id, example)
      }
    })
}
