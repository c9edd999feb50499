import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RecoveryWindows } from '#services/shared/reference/recovery.ts'
import { segmentName } from '#services/shared/reference/wal.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { ArchivePolicy } from './archiving.ts'

type Window = RecoveryWindows[number]

// Timeline 3 was abandoned. Timelines 4 and 5 start in segments 0x12 and 0x14.
const timelineHistory = '1\t0/A00100\treason\n\n2\t0/1200100\treason\n\n4\t0/1400100\treason\n'
const scope = { epoch: 7, region: a, stores: [a, b], timeline: 5, timelineHistory }
const healthy = { alarms: [], pending: [] }
const end = '0/2000000'
const hourMs = 3_600_000

function rangesTo(lsn: string, epoch = 7): Window['ranges'] {
  return [{ from: { epoch: 1, lsn: '0/B00000' }, to: { epoch, lsn, commitMs: null } }]
}

function windows(local: Partial<Window> = {}, remote = local): RecoveryWindows {
  const intact = { ranges: rangesTo(end), gaps: [], errors: [], newestBackup: { epoch: 7, label: '1F' }, ageMs: 0 }
  return [
    { ...intact, region: a, ...local },
    { ...intact, region: b, ...remote },
  ]
}

/** A policy that is healthy at 10 s. */
function established(): ArchivePolicy {
  const policy = new ArchivePolicy(scope, 0)
  policy.recordBackup('1F', 0)
  policy.observe(end, windows(), 10_000)
  return policy
}

const lost = segmentName(5, 0x18)
const withGap = { ranges: rangesTo('0/1800000'), gaps: [{ epoch: 7, files: [lost] }] }

void test('an idle primary raises no alarm and switches no segment', () => {
  const policy = established()
  policy.observe(end, windows(), 200_000)
  assert.deepEqual([policy.health(), policy.decideSwitch([]), policy.dueBackup([])], [healthy, false, null])
})

void test('segments are switched every 2 s, unless one is waiting to be archived', () => {
  const policy = established()
  const switches = (atMs: number, ready: string[] = []): boolean => {
    policy.observe('0/2000100', windows(), atMs)
    return policy.decideSwitch(ready)
  }
  assert.deepEqual(
    [switches(11_000), switches(12_000), switches(13_000, [lost]), switches(13_500)],
    [true, false, false, true],
  )
})

void test('a remote window that stops advancing raises an alarm, but causes no backup', () => {
  const policy = established()
  const observe = (atMs: number): void =>
    policy.observe('0/2100000', windows({ ranges: rangesTo('0/2100000') }, {}), atMs)
  for (const atMs of [11_000, 15_000]) observe(atMs)
  assert.deepEqual(policy.health(), healthy)
  observe(17_000)
  assert.deepEqual(policy.health().alarms, ['objects.b is missing the last 6 s of WAL'])
  observe(90_000)
  assert.equal(policy.dueBackup([]), null)
})

void test('a silent local store raises an alarm, but one missed response does not', () => {
  const policy = established()
  policy.observe(end, windows(), 20_000)
  policy.observe('0/2000100', null, 22_000)
  assert.deepEqual(policy.health(), healthy)
  policy.observe('0/2000100', null, 30_000)
  assert.match(policy.health().alarms.join(), /^objects\.a is missing the last/)
})

void test("a new primary archives its ancestors' tail without an alarm, but no WAL outside its lineage", () => {
  const policy = new ArchivePolicy(scope, 0)
  policy.observe('0/1400200', windows({ ranges: rangesTo('0/1100000', 1), newestBackup: { epoch: 1, label: '9F' } }), 0)
  const names = [2, 3, 4, 5].flatMap((timeline) =>
    [0x10, 0x11, 0x12, 0x13, 0x14, 0x15].map((segment) => segmentName(timeline, segment)),
  )
  assert.deepEqual(policy.decideRepairs(names), [segmentName(2, 0x11), segmentName(4, 0x12), segmentName(4, 0x13)])
  assert.deepEqual(
    ['00000003.history', '00000004.history'].filter((file) => policy.isInLineage(file)),
    ['00000004.history'],
  )
  assert.deepEqual([policy.health().alarms, policy.health().pending.length], [[], 2])
})

void test('a gap is left to the stores, then filled from pg_wal, then closed by a full backup', () => {
  const policy = established()
  const decide = (atMs: number): unknown => {
    policy.observe(end, windows(withGap), atMs)
    return [policy.decideRepairs([lost, segmentName(5, 0x19)]), policy.dueBackup([])]
  }
  assert.deepEqual([11_000, 13_000, 13_500, 17_000].map(decide), [
    [[], null],
    [[lost], null],
    [[], null],
    [[lost], 'full'],
  ])
  assert.equal(policy.health().alarms[0], `objects.a has a gap in its WAL at segment ${lost}`)
  policy.observe(end, windows({ ...withGap, ranges: [...withGap.ranges, ...rangesTo(end)] }), 18_000)
  assert.deepEqual([policy.health(), policy.dueBackup([])], [healthy, null])
})

void test('unusable new backups raise an alarm and are repeated with backoff', () => {
  const policy = established()
  policy.recordBackup('1F_2I', 10_000)
  let count = 0
  for (let atMs = 11_000; atMs < 290_000; atMs += 1000) {
    policy.observe(end, windows(), atMs)
    if (policy.dueBackup([]) !== 'full') continue
    assert.match(policy.health().alarms.join(), /objects\.a cannot restore the newest backup/)
    policy.recordBackup('3F', atMs)
    count += 1
  }
  assert.equal(count, 7)
})

void test('backups expire only after an hour, and only while every store can restore the newest', () => {
  const policy = established()
  for (const label of ['2F', '3F', '4F']) policy.recordBackup(label, 10_000)
  const newest = { newestBackup: { epoch: 7, label: '4F' } }
  const keep = (remote: Partial<Window>, atMs: number): number | null => {
    policy.observe(end, windows(newest, remote), atMs)
    return policy.decideExpiry()
  }
  assert.equal(keep(newest, hourMs / 2), null)
  for (const remote of [{}, { ...newest, ...withGap }, { ...newest, ageMs: 9000 }])
    assert.equal(keep(remote, 2 * hourMs), null)
  assert.deepEqual([keep(newest, 2 * hourMs), keep(newest, 2 * hourMs)], [2, null])
})
