// The terminal summary fits in 15 lines, apart from findings and diagnoses, and always shows why a drill did not pass.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#test/fixtures/measure.ts'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import { renderTerminalSummary } from './screen.ts'
import { objectivesOf } from '#harness/report/rules.ts'

const journal = measure(goodRecord())

void test('the summary shows the verdict, objectives, RTO, RPO and report path', () => {
  const summary = renderTerminalSummary(journal, 'drills/x')
  assert.match(summary, /^PASS /)
  for (const { id } of objectivesOf(journal)) assert.ok(summary.includes(`+ ${id} `), id)
  assert.match(summary, /RTO +1\.05 s \(range 0\.90-1\.05 s; outage, excluding failbacks\)\n/)
  assert.match(
    summary,
    /RPO +Postgres 0 lost; Kafka 0 lost; Redis 0 lost, resolution 100 ms \(a lower bound: .*power-loss\)\n/,
  )
  assert.match(summary, /Report +drills\/x\/report\.html$/)
})

void test('a failed check stays visible within 15 lines, however many other results there are', () => {
  const objective = { ...(objectivesOf(journal)[0] ?? assert.fail()), status: 'unknown' as const }
  const check = { id: 'no-split-brain', kind: 'safety', status: 'fail', reason: 'three\nwrites' } as const
  const summarize = (length: number): string => {
    const objectives = Array.from({ length }, () => objective)
    const failed = {
      ...journal,
      verdict: 'fail' as const,
      rules: [...objectives, check],
      incidents: [],
      interruption: 'aborted',
    }
    return renderTerminalSummary(failed, 'drills/x', ['a was changed', 'b was changed'])
  }
  for (const count of [0, 7, 8, 40]) {
    const summary = summarize(count)
    assert.ok(summary.split('\n').length <= 15, summary)
    assert.match(summary, /a was changed \(and 1 more\)\n +Ended early +aborted\n +x no-split-brain +three writes\n/)
  }
  assert.match(summarize(40), /35 unknown not shown; use --verbose/)
})

void test('an unknown verdict is shown with its reason, once', () => {
  const interrupted = renderTerminalSummary(measure({ ...goodRecord(), interruption: 'SIGINT' }), 'drills/x')
  assert.match(interrupted, /^UNKNOWN /)
  assert.equal(interrupted.match(/SIGINT/g)?.length, 1)
  const incomplete = measure({ ...goodRecord(), eventErrors: ['controller.b is unreachable'] })
  assert.match(renderTerminalSummary(incomplete, 'drills/x'), /\? no-false-failover +.*controller\.b is unreachable/)
})
