// Decides whether measured run-queue delay can explain a miss. See contributing/measuring.md#cpu-starvation.
import { allRegions, regionInTarget, servicesInTarget } from '#protocol/fault-target.ts'
import type { CpuWait } from '#protocol/journal.ts'
import { formatMs } from '#protocol/values.ts'
import { sinceMs, type Span, spanSince } from '#protocol/nanoseconds.ts'
import type { ClientOperation } from '../history/operations.ts'
import { faultEnds } from '../history/fault-spans.ts'
import { healAftermathMs } from '../incidents/causes.ts'
import type { DrillRecord } from '../record.ts'
import { firstAfter } from '../sorted.ts'

/** Advice for a machine that could not carry the load. */
export const reduceLoadHint = 'reduce the load (--set load.rate=N/s) or use a faster machine'
/** An immediate error can follow from a health check that timed out shortly before it. */
const failureLookbackMs = 1000

interface Interval extends Span {
  readonly waitMs: number
}

/** Spans in which the drill itself delays a host: the kernel also counts time lost to a CPU quota or to a low start-up priority. */
function excludedSpans(record: DrillRecord, host: string): readonly Span[] {
  const [service = '', site] = host.split('.')
  if (record.stack.throttledServices.includes(service))
    return [{ fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY }]
  const ends = new Map(faultEnds(record).map(({ fault, toMs }) => [fault, toMs]))
  return record.faults
    .filter(
      ({ target, regions = [] }) =>
        (target === allRegions && record.runbook.topology.regions.some((region) => region === site)) ||
        [regionInTarget(target), ...regions].some((each) => each === site) ||
        servicesInTarget(target).some(({ name }) => name === host || name === `${service}.*`),
    )
    .map((fault) => ({
      fromMs: sinceMs(record.originNs, fault.firstNs),
      toMs: (ends.get(fault) ?? Number.POSITIVE_INFINITY) + healAftermathMs,
    }))
}

function overlapMs(left: Span, right: Span): number {
  return Math.max(0, Math.min(left.toMs, right.toMs) - Math.max(left.fromMs, right.fromMs))
}

export const cpuOf = ({ remoteHost }: CpuWait): string => (remoteHost ? `a CPU of host ${remoteHost}` : 'a CPU')

export class Starvation {
  readonly #hosts: readonly { readonly host: string; readonly intervals: readonly Interval[] }[]
  readonly #p99Ms: number
  readonly #record: DrillRecord

  constructor(record: DrillRecord) {
    const batches = record.samples.flatMap(({ cpuWait = {} }) => Object.entries(cpuWait))
    this.#record = record
    this.#p99Ms = record.runbook['steady-state-hypothesis'].p99
    this.#hosts = [...Map.groupBy(batches, ([host]) => host)].map(([host, own]) => {
      const excluded = excludedSpans(record, host)
      const intervals = own
        .flatMap(([, batch]) => batch.map((each) => ({ ...spanSince(record.originNs, each), waitMs: each.waitMs })))
        .filter((each) => each.toMs > each.fromMs && excluded.every((span) => overlapMs(each, span) === 0))
      return { host, intervals }
    })
  }

  /** The process that waited longest in `span`; null without data. Processes wait concurrently, so their delays are never added. */
  longestWait(span: Span): CpuWait | null {
    let longest: CpuWait | null = null
    for (const { host, intervals } of this.#hosts) {
      const [service, site] = host.split('.')
      const remotes = service === 'client' ? [] : this.#record.environment?.hosts
      const remote = remotes?.find(({ sites }) => sites.some((each) => each === site))
      const inside = intervals.slice(
        firstAfter(intervals, span.fromMs, ({ toMs }) => toMs),
        firstAfter(intervals, span.toMs, ({ fromMs }) => fromMs),
      )
      const ms = inside.reduce(
        (sum, each) => sum + (each.waitMs * overlapMs(each, span)) / (each.toMs - each.fromMs),
        0,
      )
      if (inside.length > 0 && (longest === null || ms > longest.ms))
        longest = { host, ms, ...(remote && { remoteHost: remote.name }) }
    }
    return longest
  }

  /** Describes the delay in `span` if it is at least `excessMs`, the amount by which a limit was missed; otherwise returns null. */
  excuse(span: Span, excessMs: number): string | null {
    const wait = this.longestWait(span)
    if (wait === null || wait.ms < excessMs) return null
    return `${wait.host} waited ${formatMs(wait.ms)} for ${cpuOf(wait)} in that time: ${reduceLoadHint}`
  }

  /** Whether delay can explain why an operation was slow, or why it failed. */
  explains({ outcome, intendedMs, doneMs }: ClientOperation): boolean {
    const fromMs = outcome === 'ok' ? intendedMs : Math.min(intendedMs, doneMs - failureLookbackMs)
    const requiredMs = outcome === 'ok' ? doneMs - intendedMs - this.#p99Ms : (doneMs - fromMs) / 2
    return (this.longestWait({ fromMs, toMs: doneMs })?.ms ?? 0) >= requiredMs
  }
}
