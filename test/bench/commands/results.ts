// Summarizes and formats the samples of each row. Pure.
import { median } from '#util/distribution.ts'
import { renderTable } from '#util/text-table.ts'
import type { Side } from './checkout.ts'
import type { DrillResults } from './drill-results.ts'

export interface Timing {
  readonly seconds: number
  /** The part that the app and the stated faults need. */
  readonly neededSeconds?: number
  /** The stated downtimes of `database-failover`. They are part of the needed time, and a ratio leaves them out. */
  readonly downtimeSeconds?: number
  readonly drill?: DrillResults
}

export type Sample = Timing | { readonly error: string }

/** The medians of the runs that succeeded; null if none did. */
export interface Summary {
  readonly seconds: number | null
  readonly neededSeconds: number | null
  readonly secondsWithoutDowntimes: number | null
  readonly rtoMs: number | null
  readonly rpoMs: number | null
  readonly failedRuns: number
  readonly runs: readonly Sample[]
}

export interface RowResult {
  readonly name: string
  readonly current: Summary
  readonly against: Summary | undefined
  /** The current checkout's time as a fraction of the other's. */
  readonly ratio: number | null
}

export type RowSamples = Readonly<Record<Side, readonly Sample[]>>

/** The largest RPO of a store. */
function rpoMsOf({ drill }: Timing): number | null {
  const windows = Object.values(drill?.rpo ?? {}).flatMap(({ windowMs }) => windowMs ?? [])
  return windows.length === 0 ? null : Math.max(...windows)
}

function summarize(runs: readonly Sample[]): Summary {
  const timings = runs.filter((run) => 'seconds' in run)
  return {
    seconds: median(timings.map(({ seconds }) => seconds)),
    neededSeconds: median(timings.map(({ neededSeconds = 0 }) => neededSeconds)),
    secondsWithoutDowntimes: median(timings.map(({ seconds, downtimeSeconds = 0 }) => seconds - downtimeSeconds)),
    rtoMs: median(timings.map(({ drill }) => drill?.rtoMs ?? null)),
    rpoMs: median(timings.map(rpoMsOf)),
    failedRuns: runs.length - timings.length,
    runs,
  }
}

export function summarizeRow(name: string, samples: RowSamples): RowResult {
  const current = summarize(samples.current)
  const against = samples.against.length === 0 ? undefined : summarize(samples.against)
  const ownSeconds = current.secondsWithoutDowntimes
  const otherSeconds = against?.secondsWithoutDowntimes ?? null
  return {
    name,
    current,
    against,
    ratio: ownSeconds === null || otherSeconds === null ? null : ownSeconds / otherSeconds,
  }
}

const formatSeconds = (seconds: number | null): string => (seconds === null ? '-' : `${seconds.toFixed(2)} s`)
const formatMs = (ms: number | null): string => formatSeconds(ms === null ? null : ms / 1000)

export function formatSample(sample: Sample): string {
  if ('error' in sample) return `failed: ${sample.error}`
  const { seconds, neededSeconds, downtimeSeconds, drill } = sample
  const parts = [formatSeconds(seconds)]
  if (neededSeconds) parts.push(`${formatSeconds(neededSeconds)} needed`)
  if (downtimeSeconds) parts.push(`${formatSeconds(downtimeSeconds)} of stated downtimes`)
  if (drill && drill.rtoMs !== null) parts.push(`RTO ${formatMs(drill.rtoMs)}`, `RPO ${formatMs(rpoMsOf(sample))}`)
  return parts.join(', ')
}

function cellsOf({ seconds, neededSeconds, rtoMs, rpoMs, failedRuns }: Summary): readonly string[] {
  const time = failedRuns === 0 ? formatSeconds(seconds) : `(${failedRuns} failed) ${formatSeconds(seconds)}`
  return [time, formatSeconds(neededSeconds), formatMs(rtoMs), formatMs(rpoMs)]
}

export function formatResults(results: readonly RowResult[]): string {
  const isComparison = results.some(({ against }) => against !== undefined)
  const header = ['row', 'time', 'needed', 'RTO', 'RPO']
  if (isComparison) header.push('against', 'needed', 'RTO', 'RPO', 'ratio')
  const rows = results.map(({ name, current, against, ratio }) => {
    const cells = [name, ...cellsOf(current)]
    if (isComparison) cells.push(...cellsOf(against ?? summarize([])), ratio?.toFixed(2) ?? '-')
    return cells
  })
  return renderTable([header, ...rows])
}
