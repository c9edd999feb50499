// Reads and describes the recovery windows that the object stores compute. Needs no primary.
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import {
  type ArchiveGap,
  type RecoveryPoint,
  recoveryWindow,
  type RecoveryWindow,
} from '#services/shared/reference/recovery.ts'
import { segmentBytes, segmentNumber } from '#services/shared/reference/wal.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { DataSetView } from './data-set-view.ts'
import { queryObjectStore } from './object-stores.ts'

export type StoreWindow = RecoveryWindow & { readonly region: Region }

/** Omits the stores that do not respond in time. Empty if the world has no backups. */
export async function readRecoveryWindows(view: DataSetView, timeoutMs = 5000): Promise<readonly StoreWindow[]> {
  const call = { method: 'GET', path: `/window?dataSet=${view.dataSet.name}`, reply: recoveryWindow } as const
  const replies = (view.topology.backups ? view.topology.regions : []).map((region) =>
    queryObjectStore(view.world, region, call, timeoutMs).then(
      (window) => [{ region, ...window }],
      () => [],
    ),
  )
  return (await Promise.all(replies)).flat()
}

export function describePoint({ epoch, lsn, commitMs }: RecoveryPoint): string {
  const position = `LSN ${lsn} in epoch ${epoch}`
  return commitMs === null ? position : `${new Date(commitMs).toISOString()} (${position})`
}

export function describeWindow({ ranges }: Pick<RecoveryWindow, 'ranges'>): string {
  const end = ranges.at(-1)?.to
  return end === undefined ? 'nothing can be restored' : `restorable up to ${describePoint(end)}`
}

function describeGap({ epoch, files }: ArchiveGap): string {
  const names = files.length > 3 ? `${files[0]} to ${files.at(-1)} (${files.length} files)` : files.join(', ')
  return `the WAL archive of epoch ${epoch} has a gap at ${names}`
}

/** Whether no range follows the gap, so that the latest writes cannot be restored. */
export function isOpenGap({ ranges }: Pick<RecoveryWindow, 'ranges'>, { epoch, files }: ArchiveGap): boolean {
  const start = ranges.at(-1)?.from
  if (start === undefined) return true
  const segment = files.findLast((name) => !name.endsWith('.history'))
  return segment === undefined
    ? epoch > start.epoch
    : (segmentNumber(segment) + 1) * segmentBytes > lsnToBigInt(start.lsn)
}

interface RecoveryAssessment {
  readonly risks: readonly string[]
  /** Gaps before a newer backup, and unusable backups. */
  readonly notes: readonly string[]
}

export function assessRecovery(windows: readonly StoreWindow[]): RecoveryAssessment {
  const risks: string[] = []
  const notes: string[] = []
  for (const window of windows) {
    const store = `objects.${window.region}`
    for (const gap of window.gaps) (isOpenGap(window, gap) ? risks : notes).push(`${store}: ${describeGap(gap)}`)
    notes.push(...window.errors.map((error) => `${store}: ${error}`))
  }
  return { risks, notes }
}
