// Rates, sizes and times in the capacity chart.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { actionSpec } from '#protocol/runbook.ts'
import type { ObservedEpoch, Journal, StepRecord } from '#protocol/journal.ts'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'
import type { Region } from '#protocol/sites.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import type { ClientOperation } from '#harness/measure/history/operations.ts'
import { ns, toNumberedOperations, write } from '#test/fixtures/histories.ts'
import { a, b, c, eu, na } from '#test/fixtures/layouts.ts'
import { areaCollectionOf, incidentOf, withIncidents } from '#test/fixtures/planted-journals.ts'
import { renderHtml } from '#harness/report/html.ts'
import { describeTimeToFullSize, regionSizesOf } from './region-sizes.ts'
import { reportInput, type ReportInput } from '#harness/report/report-input.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'

function epochOf(epoch: number, region: Region, atMs: number, cause: ObservedEpoch['cause'] = 'fault'): ObservedEpoch {
  return { epoch, region, atNs: ns(atMs), cause }
}

function event(atMs: number, kind: string, epoch = 2, region: Region = b): TimelineEvent {
  return { atNs: ns(atMs), source: 'controller', site: c, kind, epoch, reason: '', detail: { region } }
}

function commandStep(atMs: number, action: unknown): StepRecord {
  const { kind, to = null } = actionSpec.parse(action)
  return {
    at: '',
    title: '',
    command: { kind, to },
    kind: 'action',
    fromNs: ns(atMs),
    toNs: ns(atMs + 3000),
    failed: null,
  }
}

const outage = incidentOf('outage', 5000)
const failover = epochOf(2, b, 5400)
const base = withIncidents([outage], 'outage', { epochs: [failover], steps: [] })
const warm: Journal = { ...base, topology: referenceTopology.parse({ pattern: 'warm-standby' }) }
const climb = [event(6000, 'provision'), event(7500, 'provisioned')]

function sizes(journal: Journal, events: readonly TimelineEvent[], region: Region): string {
  return regionSizesOf(journal, events, region, '0')
    .map(({ atNs, size }) => `${Number(atNs) / 1e6} ${size}`)
    .join(', ')
}

function inputOf(journal: Journal, operations: readonly ClientOperation[] = []): Promise<ReportInput> {
  const integrity = { manifestSha256: null, changed: [] }
  return reportInput({ journal, operations: toNumberedOperations(operations), events: climb, samples: [], integrity })
}

void test('only patterns with a standby size have the chart', async () => {
  const shown = []
  for (const pattern of patternNames) {
    const html = renderHtml(await inputOf({ ...warm, topology: referenceTopology.parse({ pattern }) }))
    if (html.includes('Capacity over time')) shown.push(pattern)
  }
  assert.deepEqual(shown.toSorted(), ['cold-standby', 'pilot-light', 'warm-standby'])
})

void test('served throughput counts successes within the p99 limit, and is null if operations are missing', async () => {
  const spans = [{ kind: 'missing', fromNs: ns(1200), toNs: ns(1300), count: 1 } as const]
  const journal = {
    ...warm,
    loadNs: { from: ns(0), to: ns(2500) },
    thresholds: { ...warm.thresholds, p99Ms: 500 },
    collection: { [na]: areaCollectionOf(6, { missing: 1, spans }) },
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

void test('sizes follow the provisioner responses, and a rejected request does not shrink a region', () => {
  const events = [event(5500, 'provision-refused'), ...climb, event(9000, 'provision-refused')]
  assert.deepEqual(
    [a, b, c].map((region) => sizes(warm, events, region)),
    ['0 full', '0 standby, 5500 refused, 6000 ordered, 7500 full', '0 standby'],
  )
  assert.equal(sizes(warm, [], b), '0 standby, 5400 unknown')
})

void test('sizes changed by a planned move are unknown, and a manual failover scales nothing down', () => {
  const after = (action: unknown, to: Region): readonly string[] => {
    const journal = {
      ...warm,
      steps: [commandStep(20_000, action)],
      epochs: [failover, epochOf(3, to, 22_000, 'command')],
    }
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

void test('time to full size runs from t0 to the first provisioned event, or is unknown with a reason', () => {
  const describe = (...events: readonly TimelineEvent[]): string => describeTimeToFullSize(warm, events, '0').join(' ')
  assert.equal(
    describe(...climb, event(9000, 'provisioned')),
    'Region b, the new primary, reached full size 2.50 s after t0.',
  )
  assert.match(describe(event(7500, 'provisioned')), /2\.50 s after t0 at the latest\.$/)
  assert.match(describe(event(6000, 'provision-refused')), /is unknown: the request was rejected\.$/)
  assert.match(
    describe(event(6000, 'provision'), event(7000, 'provisioned', 2, c)),
    /is unknown: no controller reported it/,
  )
})

void test('each failover is timed from its own t0, and failbacks are skipped', () => {
  const incidents = [outage, incidentOf('two', 12_000), incidentOf('failback', 20_000, { cause: 'failback' })]
  const epochs = [failover, epochOf(3, a, 12_400), epochOf(4, a, 20_100, 'command')]
  assert.deepEqual(describeTimeToFullSize({ ...warm, incidents, epochs }, climb, '0'), [
    'Region b, the new primary of epoch 2, reached full size 2.50 s after t0 (incident outage).',
    'Region a, the new primary of epoch 3, was already at full size at t0 (incident two).',
  ])
  assert.deepEqual(describeTimeToFullSize({ ...warm, epochs: [] }, [], '0'), ['No failover occurred in this drill.'])
})
