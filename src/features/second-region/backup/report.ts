// Presents the size of a backup, and the time of each step that took or restored it.
import type { SummaryRow } from '#extensions/report.ts'
import type { ReportTable, Section } from '#report/content/content.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { formatBytes, formatCount, formatMs } from '#schema/values.ts'
import { sum } from '#util/distribution.ts'
import type { RealBackup, TimedStep } from '../results.ts'
import { regionA, regionB } from '../topology.ts'

const hourMs = 3_600_000

const totalOf = (steps: readonly TimedStep[]): string => formatMs(sum(steps.map(({ ms }) => ms)))
const haveSucceeded = (steps: readonly TimedStep[]): boolean => steps.length > 0 && steps.every(({ failed }) => !failed)

function formatAge(ageMs: number): string {
  const hours = Math.floor(ageMs / hourMs)
  if (hours === 0) return formatCount(Math.floor(ageMs / 60_000), 'minute')
  return hours < 48 ? formatCount(hours, 'hour') : formatCount(Math.floor(hours / 24), 'day')
}

function describeRealBackup({ files, bytes, ageMs, steps }: RealBackup): string {
  if (ageMs === null) return 'The real backup has no files.'
  const size = `The real backup has ${formatBytes(bytes)} in ${formatCount(files, 'file')}, of which the newest is ${formatAge(ageMs)} old.`
  if (!haveSucceeded(steps)) return size
  return `${size} The app served it after ${totalOf(steps)}. It was not compared with production itself.`
}

export function backupRows({ backup, topology, verdict }: Journal): readonly SummaryRow[] {
  const { real, taken } = backup ?? {}
  const sentences = real === undefined ? [] : [describeRealBackup(real)]
  if (taken?.bytes && haveSucceeded(taken.steps))
    sentences.push(`Your steps wrote ${formatBytes(taken.bytes)} in ${totalOf(taken.steps)}.`)
  if (topology.withholdsText && verdict !== 'pass')
    sentences.push("The app's own words are scrambled here. To read them, set `second-region.keep-text: true`.")
  return sentences.length === 0 ? [] : [{ label: 'Backup', text: sentences.join(' '), isInSummary: true }]
}

function stepTable(title: string, steps: readonly TimedStep[] = []): ReportTable {
  return {
    title,
    note: '',
    columns: ['step', 'took'],
    rows: steps.map((step) => [
      step.failed === undefined ? step.title : `${step.title}. This step failed: ${step.failed}`,
      { text: formatMs(step.ms), why: null },
    ]),
  }
}

export function backupSections({ backup }: Journal): readonly Section[] {
  if (backup === undefined) return []
  const tables = [
    stepTable(`Restore of the real backup into region ${regionA}`, backup.real?.steps),
    stepTable('Backup', backup.taken?.steps),
    stepTable(`Restore into region ${regionB}`, backup.restore),
  ]
  return [{ id: 'backup', title: 'Backup and restore', tables, isInSummary: true }]
}
