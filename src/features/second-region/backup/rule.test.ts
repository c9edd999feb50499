import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Outcome } from '#judge/rules/rule.ts'
import { backupWorks } from './rule.ts'

const dump = { title: 'Dump', ms: 5 }
const inContainer = { exec: { in: 'db' } }

function judge(evidence: object, steps: readonly object[] = [inContainer]) {
  const record = { runbook: { backup: steps }, evidence: { custom: evidence } }
  const input = { record, topology: { secondRegion: { backups: '/backups' } } }
  const { status, reason } = backupWorks.judge(input as unknown as Parameters<typeof backupWorks.judge>[0]) as Outcome
  return `${status}: ${reason}`
}

void test('a backup passes only if its steps succeed, and write to a place that survives', () => {
  assert.match(judge({ backup: { steps: [dump], bytes: 2000 } }), /^pass: .*2.* kB/)
  assert.match(
    judge({ backup: { steps: [{ ...dump, failed: 'no space' }], bytes: 2000 } }),
    /^fail: .*"Dump".*no space/,
  )
  assert.match(judge({ backup: { steps: [dump], bytes: 0 } }), /^fail: the backup wrote nothing to \/backups/)
  assert.match(judge({ backup: { steps: [], bytes: 0 } }, []), /^fail: the backup service wrote nothing/)
})

void test('a script on the host that writes elsewhere is unverified', () => {
  assert.match(judge({ backup: { steps: [dump], bytes: 0 } }, [{ exec: {} }]), /^unknown: .*FIREDRILL_BACKUPS/)
})

void test("a real backup fails with its restore's own error", () => {
  assert.match(
    judge({ realBackup: { files: 1, bytes: 9, ageMs: 0, steps: [{ ...dump, failed: 'bad decrypt' }] } }),
    /^fail: .*bad decrypt/,
  )
})
