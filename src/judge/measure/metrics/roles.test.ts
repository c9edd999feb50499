import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MemberRole } from '#schema/load/driver.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { ns } from '#test/fixtures/histories.ts'
import { plainRecord, promotedAt } from '#test/fixtures/plain-histories.ts'
import { roleChangesOf } from './roles.ts'

const record = plainRecord()

/** @param roles the role of db2 in each second */
function changes(roles: readonly MemberRole[], eventsByMs: Record<number, string> = {}): string {
  const samples = roles.map((role, second) => ({
    atNs: ns(second * 1000),
    nodes: {},
    members: [{ service: 'db2', region: 'west', role }],
    machine: { cpuUtilization: 0, lateMs: 0 },
  }))
  const events = Object.entries(eventsByMs).map(([atMs, kind]) => ({ ...promotedAt(Number(atMs)), kind }))
  return roleChangesOf({ ...record, samples, events })
    .map(({ atNs, role }) => `${sinceMs(record.originNs, atNs)} ${role}`)
    .join(', ')
}

void test('samples alone show a former primary that takes over again', () => {
  assert.equal(
    changes(['primary', 'primary', 'down', 'standby', 'primary']),
    '0 primary, 2000 unreachable, 3000 standby, 4000 primary',
  )
})

void test('an event dates a change, and a sample that races with it is ignored', () => {
  assert.equal(changes(['standby', 'standby', 'primary'], { 990: 'promoted' }), '0 standby, 990 primary')
})

void test('a member that responds again resumes its role', () => {
  assert.equal(
    changes(['primary'], { 300: 'member-down', 800: 'member-up' }),
    '0 primary, 300 unreachable, 800 primary',
  )
})
