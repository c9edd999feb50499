// Selects the backups and WAL files that lead to the newest epoch (contributing/protocol.md#backups). LSNs are byte offsets.
import type { ListedBackup } from '#services/shared/reference/backups.ts'
import { type History, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { ArchiveGap, EpochManifest, RecoveryPlan } from '#services/shared/reference/recovery.ts'
import { historyFileName, segmentBytes, segmentName, segmentNumber } from '#services/shared/reference/wal.ts'
import type { Segment } from './wal-segment.ts'

/** The contents of one epoch's repository. */
export interface Repository {
  readonly epoch: number
  readonly manifest: EpochManifest | null
  /** `error` covers the backup's own files and those of its ancestors, but not its WAL. */
  readonly backups: readonly ListedBackup[]
  readonly historyFiles: ReadonlySet<string>
  /** By name; null if the file was stored once and is now missing or corrupt. */
  readonly segments: ReadonlyMap<string, Segment | null>
  readonly errors: readonly string[]
}

type StoredFile = RecoveryPlan['files'][number]

interface Timeline {
  readonly id: number
  readonly epoch: number
  readonly startLsn: number
  /** The start of the next timeline. */
  readonly endLsn: number
  /** The repositories that may have its files. */
  readonly sources: readonly Repository[]
  readonly historyFile: StoredFile | undefined
}

export interface StoredSegment extends Omit<StoredFile, 'sha1'> {
  readonly number: number
  readonly timeline: Timeline
  readonly segment: Segment
}

/** Consecutive segments. They are restorable from the end of their oldest backup, if they have one. */
export interface Chain {
  readonly history: History
  readonly timelines: readonly Timeline[]
  readonly segments: StoredSegment[]
  /** End of the last complete record of the lineage. */
  endLsn: number
  /** Valid backups, oldest first. */
  readonly backups: ListedBackup[]
}

/** All lists are oldest first. */
interface Lineage {
  readonly chains: readonly Chain[]
  readonly gaps: readonly ArchiveGap[]
  readonly backups: readonly ListedBackup[]
  readonly errors: readonly string[]
}

/** Bounds the work that a file with an absurd segment number can cause. */
const maxGapSegments = 1000

export const offsetOf = (lsn: string): number => Number(lsnToBigInt(lsn))
const numberAt = (lsn: number): number => Math.floor(lsn / segmentBytes)
const hasHistory = ({ id, historyFile }: Timeline): boolean => id === 1 || historyFile !== undefined

function timelinesOf(manifest: EpochManifest, repositories: readonly Repository[]): Timeline[] {
  const parents = [...manifest.timelineHistory.matchAll(/^(\d+)\s+([\dA-F]+\/[\dA-F]+)/gm)]
  const ends = parents.map(([, id, lsn = '']) => ({ id: Number(id), endLsn: offsetOf(lsn) }))
  return [...ends, { id: manifest.timeline, endLsn: Infinity }].map(({ id }, index) => {
    // A standby can be promoted before it has replayed up to the start of its timeline.
    const endLsn = Math.min(...ends.slice(index).map((end) => end.endLsn))
    const startLsn = Math.min(ends[index - 1]?.endLsn ?? 0, endLsn)
    const epoch = manifest.history.findLast((entry) => offsetOf(entry.startLsn) <= startLsn)?.epoch ?? 0
    const sources = repositories.filter((repository) => repository.epoch >= epoch)
    const name = historyFileName(id)
    const source = sources.find((candidate) => candidate.historyFiles.has(name))
    return { id, epoch, startLsn, endLsn, sources, historyFile: source && { epoch: source.epoch, name, sha1: null } }
  })
}

/** The timelines that wrote to a segment, newest first. Each one's file starts with a copy of its parent's. */
function writersOf(timelines: readonly Timeline[], number: number): Timeline[] {
  return timelines
    .filter((timeline) => numberAt(timeline.startLsn) <= number && number * segmentBytes < timeline.endLsn)
    .toReversed()
}

function findSegment(timeline: Timeline, number: number): StoredSegment | undefined {
  const fullName = segmentName(timeline.id, number)
  const isLast = numberAt(timeline.endLsn) === number
  for (const name of isLast ? [fullName, `${fullName}.partial`] : [fullName])
    for (const { epoch, segments } of timeline.sources) {
      const segment = segments.get(name) ?? null
      if (segment !== null && (isLast || segment.isTruncated !== true))
        return { epoch, name, number, timeline, segment }
    }
  return undefined
}

/** Numbers of the segments of the lineage that were ever stored, ascending. */
function storedNumbers(timelines: readonly Timeline[], repositories: readonly Repository[]): number[] {
  const byId = new Map(timelines.map((timeline) => [timeline.id, timeline]))
  const names = repositories.flatMap(({ epoch, segments }) =>
    [...segments.keys()].filter((name) => {
      const timeline = byId.get(Number.parseInt(name.slice(0, 8), 16))
      // A timeline's last file does not prove that the next timeline has finished that segment.
      return timeline !== undefined && timeline.epoch <= epoch && segmentNumber(name) < numberAt(timeline.endLsn)
    }),
  )
  return [...new Set(names.map(segmentNumber))].sort((left, right) => left - right)
}

function chainsOf(history: History, timelines: readonly Timeline[], numbers: readonly number[]): Chain[] {
  const chains: Chain[] = []
  const forks = timelines.map((timeline) => numberAt(timeline.startLsn))
  let nextLsn = -1
  for (const number of [...new Set([...numbers, ...forks])].sort((left, right) => left - right)) {
    const [found] = writersOf(timelines, number)
      .filter(hasHistory)
      .flatMap((writer) => findSegment(writer, number) ?? [])
    if (found === undefined) continue
    if (number * segmentBytes !== nextLsn) chains.push({ history, timelines, segments: [], endLsn: 0, backups: [] })
    const chain = chains.at(-1) as Chain
    chain.segments.push(found)
    chain.endLsn = Math.min(found.segment.endLsn ?? chain.endLsn, found.timeline.endLsn)
    nextLsn = Math.min((number + 1) * segmentBytes, found.timeline.endLsn)
  }
  return chains
}

function gapsOf(timelines: readonly Timeline[], first: number, numbers: readonly number[]): ArchiveGap[] {
  const gaps: ArchiveGap[] = []
  let lastMissing = -Infinity
  let number = first
  for (const stored of numbers)
    for (number = Math.max(number, stored - maxGapSegments); number <= stored; number++) {
      const [timeline] = writersOf(timelines, number) as [Timeline]
      const { id, epoch } = timeline
      const isStored = findSegment(timeline, number) !== undefined
      if (isStored && hasHistory(timeline)) continue
      if (lastMissing !== number - 1 || gaps.at(-1)?.epoch !== epoch)
        gaps.push({ epoch, files: hasHistory(timeline) ? [] : [historyFileName(id)] })
      if (!isStored) gaps.at(-1)?.files.push(segmentName(id, number))
      lastMissing = number
    }
  return gaps
}

/** Adds a valid backup to the chain that has its WAL. @returns the reason if the backup is not valid */
function attachBackup(backup: ListedBackup, chains: readonly Chain[], system: string): string | null {
  if (backup.system !== Number(system)) return 'it has a different system identifier'
  if (backup.error !== null) return backup.error
  const chain = chains.findLast(({ segments }) => (segments[0]?.number ?? 0) <= segmentNumber(backup.walFrom))
  if (chain === undefined || chain.endLsn < offsetOf(backup.stopLsn))
    return `its WAL (${backup.walFrom} to ${backup.walTo}) or timeline history is missing or corrupt`
  chain.backups.push(backup)
  return null
}

function lineageOf(manifest: EpochManifest, all: readonly Repository[]): Lineage {
  const { history } = manifest
  const repositories = history.flatMap(({ epoch }) => all.find((repository) => repository.epoch === epoch) ?? [])
  const timelines = timelinesOf(manifest, repositories)
  const numbers = storedNumbers(timelines, repositories)
  const chains = chainsOf(history, timelines, numbers)
  // An old primary may have finished a backup after the next epoch forked from it.
  const backups = repositories
    .flatMap((repository) => repository.backups)
    .filter(({ epoch, stopLsn }) =>
      history.every((entry) => entry.epoch <= epoch || offsetOf(stopLsn) <= offsetOf(entry.startLsn)),
    )
    .sort((left, right) => offsetOf(left.stopLsn) - offsetOf(right.stopLsn))
    .map((backup) => ({ ...backup, error: attachBackup(backup, chains, manifest.system) }))
    // A backup is still in progress until its last segment is archived.
    .filter(({ error, walTo }) => error === null || segmentNumber(walTo) <= (numbers.at(-1) ?? -1))
  const first = Math.min(...backups.map(({ walFrom }) => segmentNumber(walFrom)))
  return {
    chains,
    gaps: gapsOf(timelines, first, numbers),
    backups,
    errors: repositories.flatMap((repository) => repository.errors),
  }
}

/** The lineage of the newest manifest. */
export function findLineage(repositories: readonly Repository[]): Lineage {
  const [newest] = repositories
    .flatMap((repository) => repository.manifest ?? [])
    .sort((left, right) => right.epoch - left.epoch)
  const lineage = newest ? lineageOf(newest, repositories) : { chains: [], gaps: [], backups: [], errors: [] }
  const unplaced = repositories
    .filter(({ epoch }) => epoch > (newest?.epoch ?? 0))
    .map(({ epoch }) => `the repository of epoch ${epoch} cannot be used: its epoch manifest is missing or corrupt`)
  return { ...lineage, errors: [...lineage.errors, ...unplaced] }
}
