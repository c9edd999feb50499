// Capacity over time: each rate, size and time is right, or unknown.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { actionSpec } from '#protocol/runbook.ts'
import type { EpochSeen, Journal, StepRecord } from '#protocol/journal.ts'
import { patternNames } from '#protocol/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import type { ClientOperation } from '#measure/history.ts'
import { titleOf } from '#runbook/titles.ts'
import { ns, numbered, write } from '#test/fixtures/histories.ts'
import { a, b, c, eu, na } from '#test/fixtures/layouts.ts'
import { collected, incidentOf, withIncidents } from '#test/fixtures/planted-journals.ts'
import { renderHtml } from './html.ts'
import { fullSizeTexts, sizesOf } from './region-sizes.ts'
import { reportInput, type ReportInput } from './report-input.ts'

function epochOf(epoch: number, region: Region, atMs: number, cause: EpochSeen['cause'] = 'fault'): EpochSeen {
  return { epoch, region, atNs: ns(atMs), cause }
}

function event(atMs: number, kind: string, epoch = 2, region: Region = b): TimelineEvent {
  return { atNs: ns(atMs), source: 'controller', site: c, kind, epoch, reason: '', detail: { region } }
}

function order(atMs: number, action: unknown): StepRecord {
  const title = titleOf({ action: actionSpec.parse(action) })
  return { at: '', title, kind: 'action', fromNs: ns(atMs), toNs: ns(atMs + 3000), failed: null }
}

const outage = incidentOf('outage', 5000)
const failover = epochOf(2, b, 5400)
const usual = withIncidents([outage], 'outage', { epochs: [failover], steps: [] })
const warm: Journal = { ...usual, topology: { ...usual.topology, pattern: 'warm-standby' } }
const climb = [event(6000, 'provision'), event(7500, 'provisioned')]

function sizes(journal: Journal, events: readonly TimelineEvent[], region: Region): string {
  return sizesOf(journal, events, region, '0')
    .map(({ atNs, size }) => `${Number(atNs) / 1e6} ${size}`)
    .join(', ')
}

function inputOf(journal: Journal, operations: readonly ClientOperation[] = []): Promise<ReportInput> {
  const integrity = { manifestSha256: null, changed: [] }
  return reportInput({ journal, operations: numbered(operations), events: climb, samples: [], integrity })
}

void test('only patterns with a standby size have the chart', async () => {
  const shown = []
  for (const pattern of patternNames) {
    const html = renderHtml(await inputOf({ ...warm, topology: { ...warm.topology, pattern } }))
    if (html.includes('Capacity over time')) shown.push(pattern)
  }
  assert.deepEqual(shown.toSorted(), ['cold-standby', 'pilot-light', 'warm-standby'])
})

void test('served in time is what succeeded within the p99, of all areas; where operations are missing there is no rate', async () => {
  const spans = [{ kind: 'missing', fromNs: ns(1200), toNs: ns(1300), count: 1 } as const]
  const journal = {
    ...warm,
    loadNs: { from: ns(0), to: ns(2500) },
    thresholds: { ...warm.thresholds, p99Ms: 500 },
    collection: { [na]: collected(6, { missing: 1, spans }) },
  }
  const input = await inputOf(journal, [
    write(100, 600, 1),
    write(200, 701, 1),
    write(300, 310, 1, { outcome: 'failed' }),
    write(900, 1100, 1, { area: eu }),
    write(1500, 1510, 1),
    write(2100, 2110, 1),
  ])
  assert.deepEqual(
    input.load.throughput.map(({ perSecond }) => perSecond),
    [{ offered: 4, served: 2 }, null, { offered: 2, served: 2 }],
  )
  const html = renderHtml(input)
  assert.ok(html.includes('class="line offered" d="M0.0 33.3L400.0 33.3M800.0 66.7L1000.0 66.7"'))
  assert.ok(html.includes('class="line served" d="M0.0 66.7L400.0 66.7M800.0 66.7L1000.0 66.7"'))
  assert.match(html, /unknown: operations are missing/)
})

void test('a size follows the answers of the provisioner, and a refusal takes no size away', () => {
  const events = [event(5500, 'provision-refused'), ...climb, event(9000, 'provision-refused')]
  assert.deepEqual(
    [a, b, c].map((region) => sizes(warm, events, region)),
    ['0 full', '0 standby, 5500 refused, 6000 ordered, 7500 full', '0 standby'],
  )
  assert.equal(sizes(warm, [], b), '0 standby, 5400 unknown')
})

void test('what a planned move scales is unknown; an ordered failover scales nothing down', () => {
  const after = (action: unknown, to: Region): readonly string[] => {
    const journal = { ...warm, steps: [order(20_000, action)], epochs: [failover, epochOf(3, to, 22_000, 'ordered')] }
    return [a, b, c].map((region) => sizes(journal, [...climb, event(23_000, 'provisioned', 3, to)], region))
  }
  const climbed = '0 standby, 6000 ordered, 7500 full'
  assert.deepEqual(after('failback', a), ['0 full', `${climbed}, 22000 unknown`, '0 standby'])
  assert.deepEqual(after({ kind: 'switchover', to: c, wait: false }, c), [
    '0 full, 22000 unknown',
    `${climbed}, 22000 unknown`,
    '0 standby, 20000 unknown, 23000 full',
  ])
  assert.deepEqual(after({ kind: 'failover', to: c }, c), ['0 full', climbed, '0 standby, 23000 full'])
})

void test('full size counts from t0 to the first answer that says so, or is unknown with the reason', () => {
  const told = (...events: readonly TimelineEvent[]): string => fullSizeTexts(warm, events, '0').join(' ')
  assert.equal(
    told(...climb, event(9000, 'provisioned')),
    'Region b, the new primary, had its full size 2.50 s after t0.',
  )
  assert.match(told(event(7500, 'provisioned')), /2\.50 s after t0 at the latest\.$/)
  assert.match(told(event(6000, 'provision-refused')), /is unknown: the order was refused\.$/)
  assert.match(told(event(6000, 'provision'), event(7000, 'provisioned', 2, c)), /is unknown: no controller was heard/)
})

void test('each failover counts from its own t0, and a failback is none', () => {
  const incidents = [outage, incidentOf('two', 12_000), incidentOf('failback', 20_000, { cause: 'failback' })]
  const epochs = [failover, epochOf(3, a, 12_400), epochOf(4, a, 20_100, 'ordered')]
  assert.deepEqual(fullSizeTexts({ ...warm, incidents, epochs }, climb, '0'), [
    'Region b, the new primary of epoch 2, had its full size 2.50 s after t0 (incident outage).',
    'Region a, the new primary of epoch 3, had its full size already at t0 (incident two).',
  ])
  assert.deepEqual(fullSizeTexts({ ...warm, epochs: [] }, [], '0'), ['No failover made a new primary in this drill.'])
})
