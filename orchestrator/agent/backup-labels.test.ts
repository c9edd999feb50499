import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newestLabelMs } from './backup-labels.ts'

void test("the newest label is found in pgBackRest's refusal", () => {
  const refusal =
    "new backup label '20261225-220100F' is not later than latest backup label '20261225-220000F_20261226-030405I'"
  assert.equal(newestLabelMs(refusal), Date.UTC(2026, 11, 26, 3, 4, 5))
  assert.equal(newestLabelMs('no label'), 0)
})
