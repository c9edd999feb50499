// Broken services that must not pass, and sound ones that must.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { renderTerminalSummary } from '#report/terminal/summary.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { failover, faultMs, modelledDrill, type Service } from '#test/fixtures/modelled-drill.ts'
import { checksOf, findingsOf, objectivesOf } from '#report/content/rules.ts'

const failingIf =
  (isDown: (...request: Parameters<Service>) => boolean): Service =>
  (request) =>
    isDown(request) ? { result: 'error' } : {}
const failedChecks = (journal: Journal): string =>
  checksOf(journal)
    .flatMap(({ id, status }) => (status === 'fail' ? id : []))
    .join()
const noFailover = failingIf(({ atMs, isLocal, healMs }) => !isLocal && atMs >= faultMs && atMs < healMs)

void test('an outage that ends with its fault can miss a time objective, but meets none', () => {
  const limits = (limit: string) => ({ rto: limit, 'rto-first-write': limit, 'longest-gap': limit })
  const journal = modelledDrill(noFailover, { forMs: 30_000, objectives: limits('60s') })
  for (const { status, reason } of objectivesOf(journal).filter(({ id }) => id !== 'region-return'))
    assert.match(`${status}: ${reason}`, /^unknown: at least [23]\d\.\d+ s; no failover was observed/)
  assert.match(renderTerminalSummary(journal, { report: '' }), /\? rto +The recovery time was at least 29/)
  assert.equal(modelledDrill(noFailover, { forMs: 30_000, objectives: limits('20s') }).verdict, 'fail')
  assert.equal(modelledDrill(noFailover, { forMs: 30_000, fault: { 'wait-out': true } }).verdict, 'pass')
})

void test('requests that hang through a short fault do not show a failover', () => {
  const hanging: Service = ({ atMs }) => (atMs >= faultMs && atMs < 7000 ? { latencyMs: 7080 - atMs } : {})
  assert.equal(modelledDrill(hanging, { forMs: 2000 }).verdict, 'unknown')
})

void test('reads that hang until the heal do not show a recovery, although writes have resumed', () => {
  const hanging: Service = ({ atMs, kind }) =>
    kind === 'read' && atMs > faultMs && atMs < 15_000 ? { latencyMs: 15_080 - atMs } : {}
  assert.equal(modelledDrill(failover(hanging, 6000), { forMs: 10_000 }).verdict, 'unknown')
})

void test('an outage that ends with an expiry, or with the last cycle of a flapping link, is a lower bound', () => {
  assert.equal(modelledDrill(failover(), { forMs: 14_000 }).verdict, 'pass')
  for (const fault of [{ for: '10s' }, { flap: { down: '1s', up: '4s' } }])
    assert.equal(modelledDrill(failover(), { forMs: 14_000, fault }).verdict, 'unknown')
})

void test('a region that returns broken fails the drill, and the incident belongs to the heal', () => {
  for (const ratio of [1, 0.4]) {
    const stuck = failingIf(
      ({ atMs, isLocal, kind, chance }) => isLocal && atMs > faultMs && kind === 'write' && chance < ratio,
    )
    const journal = modelledDrill(failover(stuck), { rate: 20, objectives: { rto: '10m' } })
    assert.match(failedChecks(journal), /outage-ended|error-rate/)
    assert.match(renderTerminalSummary(journal, { report: '' }), /Fault .* The others were down for 10\.\d+ s/)
    assert.deepEqual(
      journal.incidents.map(({ id }) => id),
      ['outage', 'heal-of-outage'],
    )
  }
})

void test('the drill waits for a region that returns slowly, and reports it', () => {
  const slow = failingIf(({ atMs, isLocal, healMs }) => isLocal && atMs > faultMs && atMs < healMs + 50_000)
  const { verdict, rules, errorRate } = modelledDrill(failover(slow), { objectives: { rto: '15s' } })
  assert.deepEqual([verdict, errorRate?.operations, errorRate?.failed], ['pass', 790, 0])
  assert.match(JSON.stringify(objectivesOf({ rules })), /(49|50)\.\d+ s after the heal/)
})

void test('one outage after the heal restarts the sample, and recurring outages fail it', () => {
  const once = failingIf(({ atMs, healMs }) => atMs > healMs + 10_000 && atMs < healMs + 14_000)
  assert.equal(modelledDrill(failover(once)).verdict, 'pass')
  const recurring = failingIf(({ atMs, healMs }) => atMs > healMs && atMs % 10_000 < 2000)
  assert.match(failedChecks(modelledDrill(failover(recurring), { objectives: { rto: '10m' } })), /error-rate/)
})

void test('outages that recur less often than a sample lasts miss the RTO', () => {
  const recurring = failingIf(({ atMs, healMs }) => atMs > healMs && (atMs - healMs + 15_000) % 25_000 < 4000)
  assert.equal(modelledDrill(failover(recurring), { objectives: { rto: '15s' } }).verdict, 'fail')
})

void test('sporadic slow operations above 1 % fail the sample', () => {
  const slow = failover(({ atMs, healMs, chance }) => (atMs > healMs && chance < 0.025 ? { latencyMs: 2600 } : {}))
  assert.match(failedChecks(modelledDrill(slow)), /latency-after-recovery/)
})

void test('errors that last from the failover until the heal do not pass, whether they are sporadic or an outage', () => {
  for (const ratio of [0.05, 0.1, 0.15, 0.3])
    for (const seed of [1, 2, 3]) {
      const degraded = failingIf(({ atMs, healMs, chance }) => atMs > faultMs && atMs < healMs && chance < ratio)
      assert.notEqual(modelledDrill(failover(degraded), { seed, forMs: 40_000 }).verdict, 'pass', `${ratio} ${seed}`)
    }
})

void test('a small sample without errors passes without a warning', () => {
  const { verdict, rules, errorRate } = modelledDrill(failover(), { rate: 6 })
  assert.deepEqual([verdict, errorRate?.operations, errorRate?.high.toFixed(4)], ['pass', 180, '0.0209'])
  assert.ok(findingsOf({ rules }).every(({ id }) => id !== 'small-sample'))
})

void test('stale reads are served, and have their own objective', () => {
  const lagging = failover(({ kind, chance }) => (kind === 'read' && chance < 0.3 ? { result: 'stale' } : {}))
  const journal = modelledDrill(lagging, { objectives: { rto: '11s' } })
  assert.equal(journal.verdict, 'pass')
  assert.match(JSON.stringify(findingsOf(journal)), /Stale reads were served/)
  assert.equal(modelledDrill(lagging, { objectives: { anomalies: { 'stale-reads': 0 } } }).verdict, 'fail')
})

void test('a region that returns and finds no key at all fails the drill', () => {
  const blind = failover(({ atMs, kind, isLocal }) =>
    isLocal && kind === 'read' && atMs > faultMs ? { result: 'stale' } : {},
  )
  assert.match(failedChecks(modelledDrill(blind)), /outage-ended/)
})

void test('a period in which no read finds its key is downtime', () => {
  const blind: Service = ({ atMs, kind }) =>
    kind === 'read' && atMs > faultMs && atMs < 20_000 ? { result: 'stale' } : {}
  const { verdict, rto } = modelledDrill(blind, { forMs: 25_000, objectives: { rto: '5s' } })
  assert.deepEqual([verdict, Math.round(rto.restoredMs! / 1000)], ['fail', 15])
})

void test('probe writes do not shorten an outage of reads, and are not counted as requests', () => {
  const { rto, requests, collection } = modelledDrill(
    failover(failingIf(({ atMs, kind }) => kind === 'read' && atMs > faultMs && atMs < 25_000)),
  )
  assert.ok(rto.restoredMs! > 19_500)
  const planned = Object.values(collection).reduce((sum, area) => sum + area.planned, 0)
  assert.equal(requests.ok! + requests.failed!, planned)
})

void test('healthy areas do not dilute the errors of another', () => {
  const failingEvery = (period: number): Journal => {
    let requests = 0
    const isDown = ({ atMs, isLocal, healMs, kind }: Parameters<Service>[0]): boolean =>
      isLocal && kind === 'read' && atMs > healMs && ++requests % period === 0
    return modelledDrill(failover(failingIf(isDown)))
  }
  const broken = failingEvery(18)
  assert.ok(broken.errorRate!.failed <= 7, 'the overall rate is within the limit')
  assert.equal(failedChecks(broken), 'error-rate')
  const doubtful = failingEvery(30)
  assert.equal(doubtful.verdict, 'pass')
  assert.match(JSON.stringify(findingsOf(doubtful)), /In \S+, \d of \d+ operations failed/)
})
