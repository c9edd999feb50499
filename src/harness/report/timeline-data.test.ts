import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hostileText, inputWith, journal, logAt, nsAt, requestAt } from '#test/fixtures/logged-report.ts'
import { journalWithMissingOperations } from '#test/fixtures/planted-journals.ts'
import { renderHtml } from '#test/fixtures/html.ts'
import { importJsx } from './bundle.ts'
import type { TimelineData } from './ui/timeline.tsx'

const { timelineData } = await importJsx(() => import('./timeline-data.ts'))

const barsOf = ({ lanes }: TimelineData, prefix: string): string[] =>
  lanes
    .filter(({ name }) => name.startsWith(prefix))
    .flatMap(({ bars }) => bars.map(({ kind, range }) => `${kind} ${range.join(' ')}`))

void test('the timeline opens at the outage, and shows a primary that returns', async () => {
  const roles = ['primary', 'unreachable', 'primary'].map((role, index) => ({
    atNs: nsAt(index - 1),
    service: 'db1',
    region: 'a',
    role,
  }))
  const data = timelineData(await inputWith({ journal: { ...journal, roles } }))
  assert.deepEqual(data.outage, [-1, 3])
  assert.deepEqual(barsOf(data, 'db1'), ['primary -1 0', 'unreachable 0 1', `primary 1 ${data.whole[1]}`])
})

void test('successful reads do not hide failed or slow writes, and a long pause stays empty', async () => {
  const operations = [
    ...[0.1, 1.1, 4.1].map((atS) => requestAt(atS, { kind: 'read' })),
    ...[0.1, 0.6, 1.1].map((atS) => requestAt(atS, { reason: 'READONLY' })),
    requestAt(1.2),
    requestAt(2.1, { doneNs: nsAt(9) }),
  ]
  const data = timelineData(await inputWith({ operations }))
  assert.deepEqual(barsOf(data, 'Clients'), [
    'writes failed 0 0.75',
    'writes mixed 1 1.25',
    'writes slow 2 2.25',
    'reads ok 0 1.25',
    'reads ok 4 4.25',
  ])
  const rates = data.plots.filter(({ title }) => title.includes('success'))
  assert.deepEqual(
    rates.map(({ lines }) => new Map(lines[0]!.points).get(0.5)),
    [0, 100],
  )
})

void test('uncollected requests are marked', async () => {
  const data = timelineData(await inputWith({ journal: journalWithMissingOperations() }))
  assert.ok(barsOf(data, 'Clients in na').includes('missing 7.1 15.4'))
})

void test('errors are grouped regardless of numbers, except for the HTTP status', async () => {
  const operations = [500, 503, 503].map((status, id) => requestAt(0.1, { status, reason: `${status} for ${id}` }))
  const { errors } = timelineData(await inputWith({ operations }))
  assert.deepEqual(
    errors.map(({ reason, counts }) => `${counts[0]![1]} × ${reason}`),
    ['1 × 500 for 0', '2 × 503 for 1'],
  )
})

void test('a flood of hostile lines displaces neither the outage nor other services, and the caps are stated', async () => {
  const flood = Array.from({ length: 2000 }, () => logAt(-4, 'app', '<'.repeat(1000)))
  const logs = [...flood, logAt(1, 'app', hostileText), logAt(9, 'db', 'ready')]
  const logSources = [{ service: 'app', site: 'a', isTestbed: false, omitted: 'Capped.' }]
  const html = renderHtml(await inputWith({ logs, journal: { ...journal, logSources } }))
  assert.ok(html.length < 3e6)
  const { entries, omissions } = JSON.parse(/application\/json">([^<]*)<\/script>/.exec(html)![1]!) as TimelineData
  assert.deepEqual(
    entries.slice(-2).map((entry) => entry[2]),
    [hostileText, 'ready'],
  )
  assert.match(omissions.join(' '), new RegExp(`2 MB.* ${logs.length - entries.length} more lines.* app: Capped`))
})
