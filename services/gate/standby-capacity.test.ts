import assert from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { hasCpuQuota, limitStandbyWrites } from './standby-capacity.ts'

void test('a standby accepts its capacity, saves one second of it, and has no limit at full size', () => {
  const region = { nowMs: 0, isScaledDown: true }
  const rejectWrite = limitStandbyWrites(
    5,
    () => region.isScaledDown,
    () => region.nowMs,
  )
  const acceptedAt = (nowMs: number): number => {
    region.nowMs = nowMs
    return Array.from({ length: 20 }, rejectWrite).filter((reason) => reason === null).length
  }
  assert.deepEqual([0, 400, 60_000].map(acceptedAt), [5, 2, 5])
  region.isScaledDown = false
  assert.equal(acceptedAt(60_000), 20)
})

void test('a quota is read from either version of cgroups', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'quota-'))
  const files = [join(folder.path, 'absent'), join(folder.path, 'quota')] as const
  assert.throws(() => hasCpuQuota(files), /standby-capacity needs/)
  for (const [text, expected] of Object.entries({
    '10000 100000': true,
    'max 100000': false,
    10000: true,
    '-1': false,
  })) {
    await writeFile(files[1], `${text}\n`)
    assert.equal(hasCpuQuota(files), expected, text)
  }
})
