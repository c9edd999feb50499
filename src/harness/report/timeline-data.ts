// Collects the data that a report embeds for its timeline.
import type { Incident } from '#schema/journal.ts'
import { clockOf } from './clock.ts'
import { type RequestSeries, seriesName } from './load-stats.ts'
import type { ReportInput } from './report-input.ts'
import { lagBytes } from './replication-lag.ts'
import { faultBars, lanesOf } from './timeline-lanes.ts'
import { colorAt, type Line, type Plot, type Range } from './ui/plot.tsx'
import { type Entry, inlineJson, type TimelineData } from './ui/timeline.tsx'

/** Leaves room for the lanes and plots in a report of 5 MB. */
const maxEntryBytes = 2e6
/** For all cases together, before compression. */
const maxCaseEntryBytes = 6e6

const loadMetrics = [
  ['successPercent', 'success rate (%)'],
  ['p50Ms', 'median latency (ms)'],
  ['p99Ms', 'p99 latency (ms)'],
] as const

function plotSubject({ kind, request }: RequestSeries): string {
  if (request !== undefined) return 'Requests'
  return kind === 'write' ? 'Writes' : 'Reads'
}

function plotsOf({ journal, load, samples }: ReportInput): Plot[] {
  const { secondsOf } = clockOf(journal)
  const names = [...new Set(load.series.map((series) => seriesName(series, load)))]
  const requests = [...Map.groupBy(load.series, plotSubject)].flatMap(([subject, series]) =>
    loadMetrics.map(([metric, name]): Plot => ({
      title: `${subject}: ${name}`,
      lines: series.map((own) => ({
        label: seriesName(own, load),
        color: colorAt(names.indexOf(seriesName(own, load))),
        points: own.slices.map((slice) => [slice.atS, slice[metric]]),
      })),
    })),
  )
  const traffic = journal.topology.regions.map((region): Line => ({
    label: region,
    points: load.throughput.map(({ atS, byRegion }) => [atS, byRegion && Math.round(100 * (byRegion[region] ?? 0))]),
  }))
  const lag = journal.topology.regions.map((region): Line => ({
    label: region,
    points: samples.map((sample) => [secondsOf(sample.atNs), lagBytes(sample, region)]),
  }))
  const cpu = samples.map(
    ({ atNs, machine: { cpuUtilization } }) =>
      [secondsOf(atNs), cpuUtilization && Math.round(100 * cpuUtilization)] as const,
  )
  return [
    ...requests,
    { title: 'Traffic by region (%)', lines: traffic, maxY: 100 },
    { title: 'Replication lag (bytes)', lines: lag },
    { title: 'CPU utilization (%)', lines: [{ label: 'machine', points: cpu }], maxY: 100 },
  ]
}

/** Fits the entries into the size limit. The services take turns, each starting with the entries nearest to `focus`. */
function limitEntries(entries: readonly Entry[], focus: Range, maxBytes: number): Entry[] {
  const distance = ([atS]: Entry): number => Math.max(0, focus[0] - atS, atS - focus[1])
  const ranked = [...Map.groupBy(entries, ([, service]) => service).values()]
    .flatMap((own) => own.sort((a, b) => distance(a) - distance(b)).map((entry, rank) => ({ entry, rank })))
    .sort((a, b) => a.rank - b.rank)
  const kept: Entry[] = []
  let bytes = 0
  for (const { entry } of ranked) {
    bytes += Buffer.byteLength(inlineJson(entry))
    if (bytes > maxBytes) break
    kept.push(entry)
  }
  return kept.sort(([a], [b]) => a - b)
}

function outageRange({ journal }: ReportInput): Range | null {
  const lengthMs = ({ diagnosis, restoredMs, ongoingOutageMs }: Incident): number =>
    ongoingOutageMs ?? restoredMs ?? diagnosis?.durationMs ?? 0
  const outages = journal.incidents
    .filter((incident) => lengthMs(incident) > 0)
    .sort((a, b) => lengthMs(b) - lengthMs(a))
  const worst = outages.find(({ id }) => id === journal.rto.incident) ?? outages[0]
  if (worst === undefined) return null
  const { secondsOf } = clockOf(journal)
  const marginMs = Math.max(1000, lengthMs(worst) / 10)
  return [Math.floor(secondsOf(worst.t0.ns, -marginMs)), Math.ceil(secondsOf(worst.t0.ns, lengthMs(worst) + marginMs))]
}

/** @param caseCount the number of timelines that share the report */
export function timelineData(input: ReportInput, caseCount = 1): TimelineData {
  const maxBytes = Math.min(maxEntryBytes, maxCaseEntryBytes / caseCount)
  const { journal, events, logs, load } = input
  const { zero, secondsOf } = clockOf(journal)
  const bounds = [journal.loadNs?.from, journal.loadNs?.to, events[0]?.atNs, events.at(-1)?.atNs]
  const times = bounds.flatMap((ns) => (ns === undefined ? [] : secondsOf(ns)))
  const whole: Range = [Math.floor(Math.min(0, ...times)), Math.ceil(Math.max(1, ...times))]
  // A map's case is short, and concerns only the user's services.
  const isMapCase = journal.mapRow !== undefined
  const outage = isMapCase ? null : outageRange(input)
  const hidden = journal.logSources.flatMap(({ service, isTestbed }) => (isMapCase && isTestbed ? service : []))
  const all = logs
    .filter(({ service }) => !hidden.includes(service))
    .map(({ atNs, service, text }): Entry => [secondsOf(atNs), service, text])
  for (const { atNs, source, site, kind, reason } of events)
    all.push([secondsOf(atNs), site === source ? source : `${source} ${site}`, `${kind}: ${reason}`])
  const entries = limitEntries(all, outage ?? whole, maxBytes)
  const omissions = journal.logSources.flatMap(({ service, omitted }) =>
    omitted === null ? [] : `${service}: ${omitted}`,
  )
  if (entries.length < all.length)
    omissions.unshift(
      `This timeline is limited to ${Number((maxBytes / 1e6).toPrecision(2))} MB of logs and events. ${all.length - entries.length} more lines are in logs.ndjson and timeline.ndjson.`,
    )
  const shaded = faultBars(journal, whole[1]).map(({ range }) => range)
  const plots = plotsOf(input).map((plot) => ({ ...plot, shaded }))
  return { zero, whole, outage, lanes: lanesOf(input, whole), plots, errors: load.errors, entries, omissions }
}
