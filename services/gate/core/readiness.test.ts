import assert from 'node:assert/strict'
import { test } from 'node:test'
import { a, b } from '#test/fixtures/layouts.ts'
import { acceptPermit, acceptWriteRegion, noAuthority } from './authority.ts'
import { isStale, noProbe, updateProbe, readyForWrites } from './readiness.ts'

const nowNs = 10_000_000_000n
const provedNs = nowNs - 500_000_000n
const fresh = { isPrimary: true, promotedEpoch: 0, committedNs: provedNs, freshNs: provedNs }
const run = 'a-run'
const permit = {
  dataSet: 'orders',
  epoch: 1,
  region: a,
  request: { run, atNs: String(nowNs) },
  validForMs: 3000,
}

test('readiness depends only on local commits when no controller is reachable', () => {
  assert.equal(readyForWrites(noAuthority(a), fresh, 'quorum', nowNs).ready, true)
  assert.equal(readyForWrites(noAuthority(a), { ...fresh, isPrimary: false }, 'quorum', nowNs).ready, false)
  assert.equal(readyForWrites(noAuthority(a), { ...fresh, committedNs: null }, 'quorum', nowNs).ready, false)
  assert.equal(readyForWrites(noAuthority(a), fresh, 'quorum', nowNs + 1_100_000_000n).ready, false, 'an old probe')
})

test('an expired permit ends readiness with async commits but not with quorum commits', () => {
  const { authority } = acceptPermit(noAuthority(a), { ...permit, request: { run, atNs: '0' } }, run)
  assert.equal(readyForWrites(authority, fresh, 'quorum', nowNs).ready, true)
  assert.equal(readyForWrites(authority, fresh, 'async', nowNs).ready, false)
  const renewed = acceptPermit(authority, permit, run).authority
  assert.equal(readyForWrites(renewed, fresh, 'async', nowNs).ready, true)
})

test('readiness ends immediately when another region becomes the write region', () => {
  const { authority } = acceptPermit(noAuthority(a), permit, run)
  const moved = acceptWriteRegion(authority, { dataSet: 'orders', epoch: 2, region: b }, nowNs, 3000).authority
  const { ready, reason } = readyForWrites(moved, fresh, 'quorum', nowNs)
  assert.equal(ready, false)
  assert.match(reason, /the write region is b/)
})

test('reads are stale after two seconds without replication progress', () => {
  for (const isPrimary of [true, false]) {
    const probe = { ...fresh, isPrimary }
    assert.equal(isStale(noAuthority(a), probe, 'quorum', nowNs), false)
    assert.equal(isStale(noAuthority(a), probe, 'quorum', nowNs + 1_600_000_000n), true)
  }
  assert.equal(isStale(noAuthority(a), noProbe, 'quorum', nowNs), true)
})

test('with async commits, reads on the primary are stale once the permit expires', () => {
  const { authority } = acceptPermit(noAuthority(a), permit, run)
  assert.equal(isStale(authority, fresh, 'async', nowNs), false)
  assert.equal(isStale(authority, { ...fresh, freshNs: nowNs + 3_000_000_000n }, 'async', nowNs + 3_000_000_000n), true)
  assert.equal(isStale(noAuthority(a), { ...fresh, isPrimary: false }, 'async', nowNs), false)
})

test('the first commit of a known epoch counts as a probe, but only once', () => {
  const { authority } = acceptPermit(noAuthority(a), permit, run)
  const snapshot = { isPrimary: true, replayed: '', epoch: 1, region: a, confirmingEpoch: 1 }
  const first = updateProbe(noProbe, snapshot, authority, false, nowNs)
  assert.deepEqual(first, { isPrimary: true, promotedEpoch: 1, committedNs: nowNs, freshNs: nowNs })
  assert.deepEqual(updateProbe(first, snapshot, authority, false, nowNs + 1n), first)
  for (const other of [{ epoch: 2 }, { region: b }])
    assert.equal(updateProbe(noProbe, { ...snapshot, ...other }, authority, false, nowNs).committedNs, null)
})

test('a standby is fresh while it replays, and confirms nothing', () => {
  const snapshot = { isPrimary: false, replayed: '0/1', epoch: 1, region: b, confirmingEpoch: 1 }
  const stands = updateProbe(fresh, snapshot, noAuthority(a), false, nowNs)
  assert.deepEqual(stands, { isPrimary: false, promotedEpoch: 0, committedNs: null, freshNs: provedNs })
  assert.equal(updateProbe(fresh, snapshot, noAuthority(a), true, nowNs).freshNs, nowNs)
})
