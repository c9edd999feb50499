// Reports of a stack that has only the required capabilities.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { measure } from '#test/fixtures/measure.ts'
import { withDataSets } from '#judge/journal/data-sets.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { ns } from '#test/fixtures/histories.ts'
import { plainRecord } from '#test/fixtures/plain-histories.ts'
import { renderHtml } from '#test/fixtures/html.ts'
import { renderJunit } from './ci/junit.ts'
import { renderMarkdown } from './ci/markdown.ts'
import { describeEarlyEnd } from './content/measurement-warnings.ts'
import { reportInput } from './report-input.ts'
import { renderTerminalReport } from './terminal/screen.ts'
import { renderTerminalSummary } from './terminal/summary.ts'

const record = { ...plainRecord(), environment: null }
const journal = measure(record)

/** Returns the visible text of the HTML, Markdown and terminal reports. */
async function reports(of: Journal): Promise<readonly [string, string, string]> {
  const html = renderHtml(
    await reportInput({ ...record, journal: of, integrity: { manifestSha256: 'f00d', changed: [] } }),
  )
  return [
    html.replaceAll(/(<style>[^]*?<\/style>|<script[^]*?<\/script>|<[^>]*>)+/g, ' '),
    renderMarkdown(of, { manifestSha256: 'f00d', changed: [] }, { quoteLogs: true }),
    renderTerminalReport(of, 'x'),
  ]
}

void test('reports show the phases and isolated areas, and nothing that does not apply', async () => {
  for (const text of await reports(journal)) {
    assert.match(text, /clients in us-east-1 were isolated/)
    assert.doesNotMatch(
      text,
      /epoch|\borders?\b|kafka|postgres|\bWAL\b|failback|not applicable|page cache|undefined|NaN/i,
    )
  }
})

void test('lost writes are listed with their key, area, node and ack time', async () => {
  const [html, markdown] = await reports(journal)
  assert.match(html, /320 acknowledged writes were lost[^]*Requests per second[^]*Lost writes lost /)
  const key = journal.lost['database']?.[0]?.id
  assert.match(html, new RegExp(`Lost writes: 320 [^]* ${key} us-east-1 db1 \\d+ ms`))
  assert.ok(markdown.includes(`lost writes:** ${key},`))
})

void test('split brain is not measured unless the history proves it', async () => {
  for (const text of await reports(journal)) assert.doesNotMatch(text, /split brain[:* ]+not measured/i)
  for (const text of await reports(measure(plainRecord(() => 'db1'))))
    assert.match(text, /split brain[:* ]+not measured/i)
})

void test('reports show metadata, resolved roles, skipped steps, and the bound on the RPO', async () => {
  const step = { at: 'method[9]', fromNs: ns(1000), toNs: ns(3500), failed: null }
  const full: Journal = {
    ...journal,
    description: 'Quarterly exercise',
    tags: ['one', 'two'],
    rpoIsLowerBound: true,
    faults: journal.faults.map((fault) => ({
      ...fault,
      requestedTarget: 'region of primary',
      members: ['db1 (primary)'],
    })),
    steps: [{ ...step, kind: 'action', title: 'Go home', skipped: 'no such command' }],
  }
  const expected = [
    /Quarterly exercise/,
    /tags one, two/,
    /us-east-1 \(region of primary\) with db1 \(primary\)/,
    /Go home.*no such command/,
    /unsynced data.*page cache/,
  ]
  for (const text of await reports(full)) for (const pattern of expected) assert.match(text, pattern)
  assert.match(renderTerminalSummary(full, { report: '' }), /region-return .*us-east-1.*Not tested .*unsynced data/s)
  assert.match(renderJunit(full), /Go home"><skipped message="no such command"/)
})

void test('the test record states who confirmed each step, and when', async () => {
  const step = { at: '', kind: 'manual', fromNs: '61000000000', toNs: '63500000000', failed: null }
  const steps = [
    { ...step, title: 'Promote', confirmedBy: 'kim at the terminal' },
    { ...step, title: 'Check' },
  ]
  for (const text of (await reports({ ...journal, originNs: '0', steps })).slice(0, 2)) {
    assert.match(text, /Test record[^]*2026-01-01 00:00:00 to[^]*FAIL[^]*320 writes lost[^]*checksum\W+f00d/)
    assert.match(text, /Promote\W+00:01:01\W+00:01:03\W+2\.50 s\W+confirmed by kim at the terminal/)
    assert.match(text, /Check\W.*nobody confirmed it/)
  }
})

void test('a fault that expires after its stated duration is not reported as having ended early', () => {
  const record = plainRecord()
  const faults = record.faults.map((fault) => ({ ...fault, endedNs: fault.healedNs, expired: true }))
  assert.equal(faults.length, 1)
  assert.deepEqual(faults.map(describeEarlyEnd), [null])
})

void test('every report shows tolerated loss, also that of a further data set', async () => {
  const tolerant = measure({ ...record, runbook: { ...record.runbook, objectives: {} } })
  const both = withDataSets(measure(plainRecord(() => 'db1')), [{ ...tolerant, dataSet: 'second' }])
  for (const text of [...(await reports(both)), renderTerminalSummary(both, { report: '' }), renderJunit(both)])
    assert.match(text, /Data set second: Acknowledged writes were lost \(database 320\)/)
})

void test('every report lists the error rate and its interval among the metrics', async () => {
  for (const text of await reports({ ...journal, rules: [] }))
    assert.match(text, /error rate\W+0 of 790 [^(]*\(95 % interval: 0\.00-0\.48 %\)/i)
})

void test('a first write that is a lower bound is marked as one exactly once', async () => {
  const rto = { ...journal.rto, firstWriteResolutionMs: null, firstWriteRange: { lowMs: 68_590, highMs: null } }
  const [html] = await reports({ ...journal, rto })
  assert.match(html, /RTO first write at least 68\.59 s/)
  const reasons = { unknown: { 'rto.firstWriteMs': 'no ack' }, atLeast: { 'rto.firstWriteMs': 68_590 } }
  const screen = renderTerminalReport({ ...journal, ...reasons, rto: { ...rto, firstWriteMs: null } }, 'x')
  assert.match(screen, /first write +unknown, at least 68\.59 s/)
})

void test('every report shows the diagnosis with its setting, and escapes its evidence', async () => {
  const evidence = { atMs: 5000, service: 'db2', text: 'lease expired <img>\n::error::x' }
  const phases = [{ name: 'detection', fromMs: 0, toMs: 5000, evidence, setting: 'lease-time' }]
  const causes = [{ topic: 'outage' as const, summary: 'No quorum', evidence: null, setting: 'voters' }]
  const diagnosis = { durationMs: 5000, phases, causes, newPrimary: null, errors: [] }
  const diagnosed = { ...journal, incidents: [{ ...journal.incidents[0]!, diagnosis }] }
  const [html, markdown, screen] = await reports(diagnosed)
  for (const text of [html, markdown, screen])
    assert.match(
      text,
      /Why (?=[^]*No quorum\W+setting\W+voters)[^]*5\.00 s +detection\W+db2: lease expired[^]*setting\W+lease-time/,
    )
  assert.match(html, /expired &lt;img/)
  assert.doesNotMatch(markdown, /<img>/)
  assert.doesNotMatch(screen, /^::/m)
})
