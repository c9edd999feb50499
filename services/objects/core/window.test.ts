// Compares windows and plans of random archives with an oracle that replays every backup record by record.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { RecoveryPlan } from '#services/shared/reference/recovery.ts'
import { historyFileName } from '#services/shared/reference/wal.ts'
import {
  ancestry,
  type EpochSpec,
  type ModelRepository,
  recordsOf,
  repositoryFor,
  timelineOf,
  unitBytes,
} from '#test/fixtures/archives.ts'
import { offsetOf } from './lineage.ts'
import { planRecovery } from './plan.ts'
import { computeWindow } from './window.ts'

interface Archive {
  readonly newest: EpochSpec
  readonly repositories: readonly ModelRepository[]
}

/** A tree of epochs, in which siblings have the same timeline id. Some files are lost or in a later repository. */
function generate(below: (limit: number) => number): Archive {
  const specs: EpochSpec[] = []
  let clockMs = 10_000
  for (let epoch = 1, count = 1 + below(5); epoch <= count; epoch++) {
    const parent = specs.at(-1 - below(2)) ?? specs[0]
    const start = parent === undefined ? 4 : parent.start + 1 + below(parent.times.length)
    const length = epoch === count ? 12 - (start % 4) : 1 + below(14)
    const times: (number | null)[] = []
    while (times.length < length) times.push(below(5) === 0 ? null : (clockMs += below(3) * 40.25) - below(60))
    clockMs += 60
    specs.push({
      epoch,
      parent,
      start,
      times,
      backups: Array.from({ length: below(3) }, () => start + 1 + below(length)),
    })
  }
  const repositories = specs.map(repositoryFor)
  const newest = specs.at(-1) as EpochSpec
  for (const { epoch, segments, historyFiles } of repositories) {
    if (below(12) === 11) historyFiles.clear()
    for (const [name, segment] of new Map(segments)) {
      if (below(5) === 4) segments.set(name, null)
      if (below(4) === 3 && ancestry(newest).some((ancestor) => ancestor.epoch === epoch))
        repositories.at(-1)?.segments.set(name, segment)
    }
  }
  return {
    newest,
    repositories: repositories.filter(({ epoch }) => epoch === newest.epoch || below(10) < 9).toReversed(),
  }
}

/** The positions that some backup reaches through records that some usable file contains. */
function reachable({ newest, repositories }: Archive): Set<number> {
  const own = repositories.filter(({ epoch }) => ancestry(newest).some((ancestor) => ancestor.epoch === epoch))
  const stored = own
    .flatMap(({ segments }) => [...segments])
    .filter(([name]) => own.some(({ historyFiles }) => historyFiles.has(`${name.slice(0, 8)}.history`)))
    .flatMap(([, segment]) => (segment?.records ?? []).map(({ xid }) => xid))
  const readable = new Map(
    recordsOf(newest)
      .filter(({ xid }) => stored.includes(xid))
      .map(({ at, xid }) => [at, xid]),
  )
  const positions = new Set<number>()
  for (const { epoch, stopLsn } of own.flatMap(({ backups }) => backups)) {
    const first = offsetOf(stopLsn) / unitBytes - 1
    if (readable.get(first) === epoch * 100 + first) for (let at = first; readable.has(at); at++) positions.add(at + 1)
  }
  return positions
}

/** Executes a plan as Postgres would. @returns the position reached */
function replay({ newest, repositories }: Archive, { backup, files, stopLsn, timeline }: RecoveryPlan): number {
  assert.ok(timeline <= timelineOf(newest) && files.some(({ name }) => name === historyFileName(timeline)))
  const records = files.flatMap(({ epoch, name }) => [
    ...(repositories.find((repository) => repository.epoch === epoch)?.segments.get(name)?.records ?? []),
  ])
  let at = offsetOf(backup.stopLsn) / unitBytes - 1
  const expected = new Map(recordsOf(newest).map((record) => [record.at, record.xid]))
  for (const record of records.slice(at % 4)) {
    if (stopLsn !== null && record.at * unitBytes >= offsetOf(stopLsn)) return at
    assert.equal(record.xid, expected.get(at++))
  }
  assert.equal(stopLsn, null, 'recovery ended before its target')
  return at
}

function check(archive: Archive): void {
  const positions = reachable(archive)
  const { ranges } = computeWindow(archive.repositories)
  const plan = planRecovery(archive.repositories)
  assert.equal('refusal' in plan ? null : replay(archive, plan), positions.size === 0 ? null : Math.max(...positions))
  for (const { at } of recordsOf(archive.newest)) {
    const isAdvertised = ranges.some(
      ({ from, to }) => offsetOf(from.lsn) <= at * unitBytes && at * unitBytes <= offsetOf(to.lsn),
    )
    assert.equal(isAdvertised, positions.has(at))
  }
}

void test('the window has exactly the restorable positions, and the plan replays the lineage up to the last of them', () => {
  const property = fc.property(fc.gen(), (next) => check(generate((limit) => next(fc.nat, { max: limit - 1 }))))
  fc.assert(property, { seed: -1085123821, numRuns: 150, unbiased: true })
})
