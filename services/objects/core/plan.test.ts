import assert from 'node:assert/strict'
import { test } from 'node:test'
import { segmentName } from '#services/shared/reference/wal.ts'
import { type EpochSpec, lsnAt, repositoryFor } from '#test/fixtures/archives.ts'
import type { Repository } from './lineage.ts'
import { planRecovery } from './plan.ts'
import { computeWindow } from './window.ts'

const seconds = (...values: readonly number[]): number[] => values.map((value) => value * 1000)
/** The commit at position N has the time N seconds. */
const first: EpochSpec = { epoch: 1, start: 4, times: seconds(4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15), backups: [5] }

/** The restored LSN, or the refusal. */
function resolve(repositories: readonly Repository[], exclude: string[] = []): string {
  const plan = planRecovery(repositories, exclude)
  return 'refusal' in plan ? plan.refusal : plan.point.lsn
}

void test('a restore ends before a gap unless a later backup can be used', () => {
  const repository = repositoryFor({ ...first, backups: [5, 13] })
  repository.segments.delete(segmentName(2, 2))
  const { gaps, ranges } = computeWindow([repository])
  assert.deepEqual(gaps, [{ epoch: 1, files: [segmentName(2, 2)] }])
  assert.deepEqual(
    ranges.map(({ to }) => to.commitMs),
    seconds(7, 15),
  )
  assert.equal(resolve([repository]), lsnAt(16))
  assert.equal(resolve([repository], ['1-13']), lsnAt(8))
})

void test('a lost newest segment is a gap, but one that is not archived yet is not', () => {
  const repository = repositoryFor({ ...first, backups: [5, 14] })
  repository.segments.set(segmentName(2, 3), null)
  assert.deepEqual(computeWindow([repository]).gaps, [{ epoch: 1, files: [segmentName(2, 3)] }])
  assert.match(computeWindow([repository]).errors.join(), /backup 1-14 .* its WAL/)
  repository.segments.delete(segmentName(2, 3))
  assert.partialDeepStrictEqual(computeWindow([repository]), { newestBackup: { label: '1-5' } })
  assert.deepEqual([computeWindow([repository]).gaps, computeWindow([repository]).errors], [[], []])
})

void test('the files of an epoch without a repository are listed as a gap', () => {
  const second = { epoch: 2, parent: first, start: 14, times: seconds(20, 21, 22), backups: [] }
  const third = { epoch: 5, parent: second, start: 17, times: seconds(30, 31, 32), backups: [] }
  const { gaps, ranges } = computeWindow([first, third].map(repositoryFor))
  assert.deepEqual(gaps, [{ epoch: 2, files: ['00000003.history', segmentName(3, 3)] }])
  assert.deepEqual(
    ranges.map(({ to }) => to.lsn),
    [lsnAt(14)],
  )
})

void test('after a restart from an empty database, the new database is restored', () => {
  const repositories = [first, { epoch: 2, start: 4, times: seconds(50, 51, 52, 53), backups: [5] }].map(repositoryFor)
  assert.partialDeepStrictEqual(planRecovery(repositories), { point: { epoch: 2 } })
})

void test('a backup of another cluster and a repository without a manifest are refused', () => {
  const repository = repositoryFor(first)
  const backups = repository.backups.map((backup) => ({ ...backup, system: 8 }))
  assert.match(resolve([{ ...repository, backups }]), /different system identifier/)
  assert.match(resolve([{ ...repository, manifest: null }]), /epoch manifest is missing/)
})
