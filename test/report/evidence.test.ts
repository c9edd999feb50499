// A summary prints only the causes and fixes that its drill supports.
import assert from 'node:assert/strict'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { renderTerminalSummary } from '#report/terminal/summary.ts'
import { checkout } from '#world/host/checkout.ts'
import { records } from '../corpus/entries.ts'
import { judgeRecording } from '../fixtures/recordings.ts'

const incidents = join(checkout, 'test/fixtures/recorded-incidents')

async function read(recording: string) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-evidence-'))
  const journal = await judgeRecording(recording, folder.path)
  const summary = renderTerminalSummary(journal, { report: '' }).replaceAll(/\s+/g, ' ')
  const advice = (journal.cases?.[0]?.journal ?? journal).advice ?? []
  return { summary, symptoms: [...new Set(advice.map(({ symptom }) => symptom))] }
}

// https://github.com/medplum/medplum/pull/8987: a failed ROLLBACK leaks its connection.
void test('a leaked pool is not told to reconnect', async () => {
  const { summary, symptoms } = await read(join(incidents, 'pool-leak'))
  assert.match(summary, /The cause is unknown\..* 910 times \(app: Error: timeout.*A restart of app cured it\./)
  assert.doesNotMatch(summary, /Fix/)
  assert.deepEqual(symptoms, [])
})

// https://github.com/Freika/dawarich/issues/3704: a worker registers its schedule in Redis only at startup.
void test('a fault that stopped the jobs is not also called untested', async () => {
  const { summary } = await read(join(incidents, 'vanished-schedule'))
  assert.match(summary, /redis came back empty\. worker stopped using db\. A restart of worker cured it\./)
  assert.doesNotMatch(summary, /Fix|tested nothing|No request used|not affected|whether that is normal/)
})

// The same app, drilled without an `effect`.
void test('the backlog of a stopped worker is not called partial writes', async () => {
  const { summary } = await read(join(incidents, 'stopped-worker'))
  assert.match(summary, /the backlog of a stopped worker/)
  assert.doesNotMatch(summary, /Fix|partial write|tested nothing|No request used|not affected/)
})

void test('a promotion does not count as a second outage, and a lost slot gets no fix', async () => {
  const { summary } = await read(join(records, 'logical-slot-lost'))
  assert.match(summary, /Service was down for 3\.33 s \(limit.*The cause is unknown\..*slot "feed" does not exist/)
  assert.doesNotMatch(summary, /Fix/)
})

void test('a map gives the errors of a weakness that has no known cause', async () => {
  const { summary } = await read(join(records, 'map-job-jitter'))
  assert.match(summary, /Why: The cause is unknown\. A new error was logged 18 times/)
  assert.doesNotMatch(summary, /Fix/)
})

// https://github.com/civitai/civitai/pull/2921: the health check needs an optional cache.
void test('the cache client is not blamed when a load balancer has removed the app', async () => {
  const { summary, symptoms } = await read(join(records, 'health-check-needs-cache'))
  assert.match(summary, /No server is available.*Fix: app: Let requests and health checks succeed/)
  assert.doesNotMatch(summary, /redis-py|waited for/)
  assert.deepEqual(symptoms, ['not-optional'])
})

for (const [name, expected] of Object.entries({
  'client-gives-up-broken': ['stays-down'],
  'missing-script-broken': [],
  'flaky-query': [],
  'node-postgres-reset-broken': ['exited'],
  'hikaricp-silent-broken': ['hung'],
  'hikaricp-read-only-broken': ['read-only'],
  'hikaricp-new-address-broken': ['old-address'],
  'optional-cache-broken': ['blocking', 'not-optional'],
  'read-replica-broken': ['no-fallback'],
}))
  void test(`the advice for ${name} covers exactly the observed symptoms`, async () => {
    assert.deepEqual((await read(join(records, name))).symptoms, expected)
  })

void test('a drill that failed before its fault reports only that failure', async () => {
  const { summary } = await read(join(records, 'standby-migrates'))
  assert.match(summary, /standby-starts .* keeps exiting/)
  assert.doesNotMatch(summary, /rto|acknowledged write|page|Region b ran/)
})

// Buildbot's lost master keeps its claim on the schedulers, so a master with another host name schedules no builds.
void test('a worker that is idle in the second region is unverified, and one that works there is not', async () => {
  const idle = await read(join(incidents, 'idle-twin'))
  assert.match(idle.summary, /^UNKNOWN .* worker is unverified: worker kept using buildbot before the move/)
  assert.match((await read(join(incidents, 'busy-twin'))).summary, /3 of 3 parts were verified/)
})

// A lost Graphile Worker leaves its named queue locked for hours. Its twin polls the database, but gets no job.
void test('a worker that only polls in the second region is unverified', async () => {
  const locked = await read(join(incidents, 'locked-queue'))
  assert.match(locked.summary, /^UNKNOWN .* worker is unverified: worker kept logging .*Completed task/)
  assert.doesNotMatch((await read(join(incidents, 'unlocked-queue'))).summary, /worker is unverified/)
})
