// To accept a change of the snapshots, run this file with --test-update-snapshots.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { stripVTControlCharacters } from 'node:util'
import { coreRules } from '#judge/rules/table.ts'
import { journalOfCases } from '#judge/journal/cases.ts'
import {
  type AppModel,
  modelledFailover,
  recoversAfter,
  withCheck,
  withWrites,
} from '#test/fixtures/modelled-failovers.ts'
import { type CaseResult, type Journal, journal as journalShape } from '#schema/journal/journal.ts'
import { measure } from '#test/fixtures/measure.ts'
import { plainRecord } from '#test/fixtures/plain-histories.ts'
import { goodRecord } from '#test/fixtures/reference-histories.ts'
import { checkout } from '#world/host/checkout.ts'
import { untestedByFinding } from '../content/caveats.ts'
import { formatRpo } from '../format/format-metrics.ts'
import { renderTerminalSummary } from './summary.ts'

const recorded = (name: string): Journal =>
  journalShape.parse(JSON.parse(readFileSync(join(checkout, 'test/golden', name, 'journal.json'), 'utf8')))

const commands = { report: './firedrill report --open', rerun: './firedrill run --world demo' }
const summarize = (journal: Journal, columns = Infinity, hasColor = false): string =>
  renderTerminalSummary(journal, { ...commands, screen: { columns, hasColor } })
const countRows = (journal: Journal): number => summarize(journal, 100).split('\n').length

/** Drills a model of an app in each case of the runbook database-failover. A case without a model is skipped. */
async function withCases(options: typeof withWrites, models: Record<string, AppModel | null>): Promise<Journal> {
  const cases = await Array.fromAsync(Object.entries(models), async ([name, model]): Promise<CaseResult> => {
    if (model === null)
      return { name, status: 'skipped', reason: 'the read-only mode needs a workload with a write request' }
    const journal = measure(await modelledFailover({ ...model, case: name }, options))
    return { name, status: journal.verdict, journal }
  })
  return journalOfCases('drill', cases)
}

const examples = {
  'cases-pass': await withCases(withCheck, {
    reset: {},
    silent: {},
    'read-only': null,
    'new-address': {},
    'long-outage': {},
  }),
  // The tutorial's app.
  'cases-fail': await withCases(withCheck, {
    reset: { respond: recoversAfter(Infinity), exitsAfterMs: -4000 },
    silent: { connections: { hung: 3 } },
    'read-only': null,
    'new-address': {
      respond: recoversAfter(Infinity),
      connections: { connecting: 10 },
    },
  }),
  'cases-unknown': await withCases(withWrites, { reset: { connections: { spare: 0 } }, silent: {} }),
  pass: recorded('active-passive'),
  fail: recorded('patroni-loses-etcd'),
  unknown: recorded('no-failover'),
}

for (const [name, journal] of Object.entries(examples))
  for (const columns of [80, 120])
    void test(`${name} at ${columns} columns`, (context) => {
      const summary = summarize(journal, columns)
      const file = join(import.meta.dirname, 'snapshots', `${name}-${columns}.txt`)
      context.assert.fileSnapshot(`${summary}\n`, file, { serializers: [String] })
      for (const line of summary.split('\n')) assert.ok(line.length <= columns, line)
      const colored = summarize(journal, columns, true)
      assert.notEqual(colored, summary)
      assert.equal(stripVTControlCharacters(colored), summary)
    })

void test('a PASS has at most 8 rows, and an ordinary one has no warning', () => {
  const ordinary = ['active-passive', 'active-active', 'cold-standby', 'etcd-permanent-loss']
  for (const name of [...ordinary, 'sentinel-with-logs', 'multi-writer'])
    assert.ok(countRows(recorded(name)) <= 8, name)
  for (const name of ordinary) assert.doesNotMatch(summarize(recorded(name)), /^ {2}!/m)
})

void test('failed writes that are partial are reported for one case only', () => {
  const cases = [5, 9].map((count): CaseResult => {
    const journal = examples['cases-pass'].cases![0]!.journal!
    const rules = journal.rules.map((rule) =>
      rule.id === 'partial-failed-writes' ? { ...rule, status: 'warning' as const, reason: `${count} writes.` } : rule,
    )
    return { name: `case-${count}`, status: 'pass', journal: { ...journal, rules } }
  })
  assert.equal(summarize(journalOfCases('drill', cases)).match(/partial-failed-writes/g)?.length, 1)
})

void test('a PASS states for how long it watched for a relapse', () => {
  const journal = { ...recorded('patroni-asynchronous'), finalObservation: { watchedMs: 7600, waitedMs: 7500 } }
  assert.match(
    renderTerminalSummary({ ...journal, verdict: 'pass' }, { report: '' }).replaceAll(/\s+/g, ' '),
    /a relapse after 7 s/,
  )
})

void test('a PASS with a loss, a doubt and a long list of untested things still has at most 8 rows', () => {
  const journal = recorded('sentinel-with-logs')
  const { objectiveSources } = recorded('stale-primary')
  const rules = journal.rules.map((rule) =>
    rule.id in untestedByFinding ? { ...rule, status: 'warning' as const } : rule,
  )
  assert.equal(countRows({ ...journal, rules, objectiveSources }), 8)
})

void test('with five cases, a PASS has at most 8 rows', () => {
  assert.ok(countRows(examples['cases-pass']) <= 8)
})

void test('a warning that all cases share appears once, and any other below its case', () => {
  const withWarningIn = (names: readonly string[]): string => {
    const cases = examples['cases-pass'].cases!.map((own) => {
      if (own.journal === undefined || !names.includes(own.name)) return own
      const warning = { status: 'warning', reason: 'Changed.' } as const
      const rules = own.journal.rules.map((rule) => (rule.id === 'reused-world' ? { ...rule, ...warning } : rule))
      return { ...own, journal: { ...own.journal, rules } }
    })
    return summarize(journalOfCases('drill', cases))
  }
  assert.deepEqual(withWarningIn(['reset', 'silent', 'new-address', 'long-outage']).match(/.*Changed/g), [
    '  ! reused-world  Changed',
  ])
  assert.match(withWarningIn(['silent']), /silent .*\n +reused-world: Changed/)
})

void test('cases that were not selected count as not tested', () => {
  const cases = [examples['cases-pass'].cases![0]!, { name: 'silent', status: 'not-selected' } as const]
  assert.match(summarize(journalOfCases('drill', cases)), /Not tested .*silent \(not selected\)/)
})

void test('a PASS shows a loss that no objective forbids, a doubt, and the outage of a returning region', () => {
  const summary = summarize(recorded('sentinel'))
  assert.match(summary, /! rpo +4 acknowledged writes lost.*set rpo: 0s/)
  assert.match(summary, /! two-primaries/)
  assert.match(summary, /region-return +served again .* after the heal in us-east-1/)
})

void test('every cause of a missed objective is shown, with its setting', () => {
  const record = plainRecord((ms) => (ms > 7000 && ms < 10_000 ? 'db1 lost' : 'db1'))
  const journal = measure({ ...record, runbook: { ...record.runbook, objectives: { rpo: 0 } } })
  const diagnosis = recorded('sentinel').incidents[0]!.diagnosis!
  const causes = Array.from({ length: 20 }, (_, index) => ({ summary: `Cause ${index}`, setting: `s${index}` }))
  journal.incidents[0]!.diagnosis = {
    ...diagnosis,
    causes: causes.map((own) => ({ ...own, topic: 'loss', evidence: null })),
  }
  const summary = summarize(journal, 80)
  for (const cause of causes) assert.ok(summary.includes(`${cause.summary}. (setting: ${cause.setting})`), summary)
})

void test('the promotion of a stale server explains the loss, and blames no election', () => {
  const summary = summarize(recorded('stale-primary'))
  assert.match(summary, /190 acknowledged writes lost, spanning 10\.59-11\.07 s, including 33 probe writes/)
  assert.match(summary, /Why +redis3 acknowledged 190 writes that redis1 lacked.*returned with stale data/)
  assert.match(summary, /Not tested +the RTO with your app's client/)
  assert.doesNotMatch(summary, /election/)
})

void test('an unknown verdict is shown with its reason, once', () => {
  const interrupted = summarize(measure({ ...goodRecord(), interruption: 'SIGINT' }))
  assert.match(interrupted, /^UNKNOWN /)
  assert.equal(interrupted.match(/SIGINT/g)?.length, 1)
  const incomplete = measure({ ...goodRecord(), eventErrors: ['controller.b is unreachable'] })
  assert.match(summarize(incomplete), /\? no-false-failover +.*controller\.b is unreachable/)
})

void test('a modified file is shown first', () => {
  const summary = renderTerminalSummary(examples.pass, { ...commands, changed: ['a was changed', 'b was changed'] })
  assert.match(summary, /^PASS .*\n +! changed +a was changed \(and 1 more\)\n/)
})

void test('the findings that count as untested exist', () => {
  const ids = new Set(coreRules.map(({ id }) => id))
  for (const id of Object.keys(untestedByFinding)) assert.ok(ids.has(id), id)
})

void test('retries are untested only if no case had a commit in doubt', async () => {
  const withCommits = async (commitsInDoubt: number) =>
    summarize(await withCases(withWrites, { reset: {}, silent: { commitsInDoubt } }))
  assert.match(await withCommits(0), /2 passed\n.*Not tested +retries \(no commit in doubt\); duplicates/s)
  assert.match(await withCommits(2), /2 commits put in doubt\n.*Not tested +duplicates \(no verify.query\)/s)
})

test('a part of the stack that no drill covers is an item of "Not tested", and no sentence', () => {
  const covered = recorded('sentinel')
  const journal = { ...covered, stack: { ...covered.stack, notCovered: ['the failover of cache'] } }
  assert.match(summarize(journal), /Not tested +the failover of cache\n/)
})

test('measuring the loss takes a write, and no read', () => {
  const journal = recorded('sentinel')
  assert.match(
    formatRpo({ ...journal, stack: { ...journal.stack, isAvailabilityOnly: true } }),
    /with a "write" request/,
  )
})

for (const [impact, model] of Object.entries<AppModel>({
  crash: { respond: recoversAfter(Infinity), exitsAfterMs: -4000 },
  outage: { respond: recoversAfter(Infinity), connections: { hung: 3 } },
  'slow recovery': { respond: recoversAfter(12_000) },
  'hung connections': { connections: { hung: 3 } },
}))
  void test(`the headline of a failed failover names its impact: ${impact}`, async () => {
    const [headline] = summarize(await withCases(withCheck, { silent: model })).split('\n')
    assert.equal(headline, `FAIL  Break each dependency in turn · 1 failed · ${impact}`)
  })
