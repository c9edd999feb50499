// Selects the backup and the WAL files that reach the end of the recovery window (contributing/protocol.md#backups).
import type { ListedBackup } from '#services/shared/reference/backups.ts'
import type { RecoveryPlan } from '#services/shared/reference/recovery.ts'
import { segmentNumber } from '#services/shared/reference/wal.ts'
import { type Chain, findLineage, offsetOf, type Repository, type StoredSegment } from './lineage.ts'
import { skipBackOverHeader } from './wal-segment.ts'
import { computeWindow, positionAt } from './window.ts'

/** Recovery replays the records that start before `lsn`. */
function planTo(chain: Chain, lsn: number): RecoveryPlan {
  const backup = chain.backups.findLast(({ stopLsn }) => offsetOf(stopLsn) <= lsn) as ListedBackup
  const last = chain.segments.find(({ segment }) => (segment.endLsn ?? 0) >= lsn) as StoredSegment
  const segments = chain.segments.filter(
    ({ number }) => number >= segmentNumber(backup.walFrom) && number <= last.number,
  )
  const historyFiles = chain.timelines
    .filter(({ id }) => id <= last.timeline.id)
    .flatMap((timeline) => timeline.historyFile ?? [])
  const spanningLsn = segments.slice(0, -1).findLast(({ segment }) => segment.tailLsn !== null)?.segment.tailLsn
  const point = positionAt(chain, lsn)
  return {
    backup,
    files: [
      ...historyFiles,
      ...segments.map(({ epoch, name, segment }) => ({ epoch, name, sha1: segment.sha1 ?? null })),
    ],
    timeline: last.timeline.id,
    stopLsn: (last.segment.lastRecordLsn ?? spanningLsn ?? 0) >= lsn ? point.lsn : null,
    point,
    history: chain.history.filter(({ epoch }) => epoch <= point.epoch),
  }
}

/** @param exclude labels of backups that must not be used */
export function planRecovery(
  repositories: readonly Repository[],
  exclude: readonly string[] = [],
): RecoveryPlan | { readonly refusal: string } {
  const usable = repositories.map((repository) => ({
    ...repository,
    backups: repository.backups.filter(({ label }) => !exclude.includes(label)),
  }))
  const chain = findLineage(usable).chains.findLast(({ backups }) => backups.length > 0)
  if (chain === undefined)
    return { refusal: ['the store has no usable backup', ...computeWindow(usable).errors.slice(-3)].join('; ') }
  return planTo(chain, skipBackOverHeader(chain.endLsn))
}
