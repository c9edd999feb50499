// Lists the past drills of a folder, as evidence over time.
import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { listDrillFolders } from '#evidence/drill-folder.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { toPrintable } from '#schema/names.ts'
import { formatBytes, formatMs } from '#schema/values.ts'
import { messageOf } from '#util/errors.ts'
import { caseJournals } from '../content/cases.ts'
import { readJournal } from './past-drill.ts'

export interface PastDrill {
  readonly drill: string
  readonly startedAt: string
  readonly verdict: Journal['verdict']
  /** The worst of its cases. Null if none of them measured it. */
  readonly rtoMs: number | null
  readonly rpoMs: number | null
  /** The size of the real backup, or else the disk space of the largest store. */
  readonly dataBytes: number | null
  readonly accepted: readonly Readonly<{ part: string; reason?: string | undefined }>[]
}

export interface DrillHistory {
  /** The latest comes last. */
  readonly drills: readonly PastDrill[]
  /** A sentence for each drill that cannot be read. */
  readonly problems: readonly string[]
}

function worstOf(values: readonly (number | null | undefined)[]): number | null {
  const known = values.filter((value) => typeof value === 'number')
  return known.length === 0 ? null : Math.max(...known)
}

function summarize(drill: string, whole: Journal): PastDrill {
  const journals = caseJournals(whole)
  const underLoad = journals.filter(({ isAtRest }) => !isAtRest)
  const losses = underLoad.flatMap(({ rpo }) => Object.values(rpo))
  const rows = journals.flatMap(({ state }) => state?.rows ?? []).filter(({ state }) => state === 'accepted')
  return {
    drill,
    startedAt: whole.startedAt,
    verdict: whole.verdict,
    rtoMs: worstOf(underLoad.map(({ rto }) => rto.restoredMs)),
    rpoMs: worstOf(losses.flatMap(({ windowMs, copyAgeMs }) => [windowMs, copyAgeMs])),
    dataBytes: worstOf(
      journals.map(({ largestStoreBytes, realBackupBytes }) => realBackupBytes ?? (largestStoreBytes || null)),
    ),
    accepted: [...new Map(rows.map(({ location, reason }) => [location, { part: location, reason }])).values()],
  }
}

export async function readHistory(drillsFolder: string): Promise<DrillHistory> {
  const drills: PastDrill[] = []
  const problems: string[] = []
  for (const folder of (await listDrillFolders(drillsFolder)).toReversed()) {
    const name = basename(folder)
    if (!existsSync(join(folder, 'journal.json'))) problems.push(`${toPrintable(name)} has not finished`)
    else
      await readJournal(folder).then(
        (journal) => drills.push(summarize(name, journal)),
        (error: unknown) => problems.push(messageOf(error)),
      )
  }
  return { drills, problems }
}

/** The first row has the headings. */
export function historyRows(drills: readonly PastDrill[]): readonly (readonly string[])[] {
  const rows = drills.map(({ drill, startedAt, verdict, rtoMs, rpoMs, dataBytes, accepted }) => [
    startedAt.slice(0, 'YYYY-MM-DDTHH:MM'.length).replace('T', ' '),
    toPrintable(drill.replace(/^.*?Z-/, '')),
    verdict.toUpperCase(),
    ...[rtoMs, rpoMs].map((ms) => (ms === null ? '-' : formatMs(ms))),
    dataBytes === null ? '-' : formatBytes(dataBytes),
    `${accepted.length}`,
  ])
  return [['date (UTC)', 'drill', 'verdict', 'RTO', 'RPO', 'data', 'accepted parts'], ...rows]
}
