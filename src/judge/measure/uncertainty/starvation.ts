// Decides whether the measured time spent waiting for a CPU (run-queue delay) can explain a missed limit.
import type { CpuWaitInterval } from '#schema/record/cpu-wait.ts'
import type { CpuWait } from '#schema/journal/journal.ts'
import { formatMs } from '#schema/values.ts'
import { sinceMs, type Span, spanSince } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import { exitsOf } from '../history/exits.ts'
import { type ClientOperation, isInstantError } from '../history/operations.ts'
import type { DrillRecord } from '../record.ts'
import { firstAfter } from '../sorted.ts'

/** Advice for a machine that could not carry the load. */
export const reduceLoadHint = 'stop other work, reduce the load (--rate) or use a faster machine'

interface Interval extends Span {
  readonly waitMs: number
  /** The part of `waitMs` that is due to programs outside the world. Only this part is an excuse. */
  readonly outsideMs: number
}

/**
 * The part of a wait that other programs can have caused. It is limited by their CPU time, which the world would have
 * had on an idle machine.
 */
function outsideWaitMs({ waitMs, usage }: CpuWaitInterval, { fromMs, toMs }: Span): number {
  if (usage === undefined) return waitMs
  if (usage.others < policy.minOutsideCpuRatio) return 0
  return Math.min(waitMs, ((toMs - fromMs) * usage.others) / (usage.others + usage.world))
}

function overlapMs(left: Span, right: Span): number {
  return Math.max(0, Math.min(left.toMs, right.toMs) - Math.max(left.fromMs, right.fromMs))
}

export const cpuOf = ({ remoteHost }: CpuWait): string => (remoteHost ? `a CPU of host ${remoteHost}` : 'a CPU')

/** The part of a record that a running drill already has. */
type Observations = Pick<DrillRecord, 'originNs' | 'runbook' | 'samples' | 'events'> & {
  readonly environment?: DrillRecord['environment']
}

export class Starvation {
  readonly #hosts: readonly { readonly host: string; readonly intervals: readonly Interval[] }[]
  readonly #p99Ms: number
  readonly #record: Observations

  constructor(record: Observations) {
    const batches = record.samples.flatMap(({ cpuWait = {} }) => Object.entries(cpuWait))
    // Excuse nothing after a container has exited, because the crash may be the real cause of any later missed limit.
    const crashMs = Math.min(...exitsOf(record).map(({ atNs }) => sinceMs(record.originNs, atNs)))
    const toInterval = (recorded: CpuWaitInterval): Interval => {
      const span = spanSince(record.originNs, recorded)
      return { ...span, waitMs: recorded.waitMs, outsideMs: span.toMs > crashMs ? 0 : outsideWaitMs(recorded, span) }
    }
    this.#record = record
    this.#p99Ms = record.runbook['steady-state-hypothesis'].p99
    this.#hosts = [...Map.groupBy(batches, ([host]) => host)].map(([host, hostBatches]) => ({
      host,
      intervals: hostBatches.flatMap(([, batch]) => batch.map(toInterval)).filter(({ fromMs, toMs }) => toMs > fromMs),
    }))
  }

  /** The container that waited longest in `span`, whatever the cause; null without data. */
  longestWait(span: Span): CpuWait | null {
    return this.#longest(span, 'waitMs')
  }

  /** Describes the delay if it can explain why `span` was `excessMs` longer than its limit; otherwise returns null. */
  excuse(span: Span, excessMs: number): string | null {
    const wait = this.#longest(span, 'outsideMs')
    if (wait === null || wait.ms === 0) return null
    const overdue = { fromMs: span.toMs - excessMs, toMs: span.toMs }
    if (wait.ms < excessMs && !this.#wasOverloaded(overdue)) return null
    return `${wait.host} waited ${formatMs(wait.ms)} for ${cpuOf(wait)} in that time: ${reduceLoadHint}`
  }

  /**
   * Whether waiting for a CPU can explain why an operation was slow, or why it failed after a wait. Every rule and the
   * map use this definition.
   * @param limitMs the latency above which a successful operation is slow
   */
  explains(operation: ClientOperation, limitMs = this.#p99Ms): boolean {
    if (isInstantError(operation)) return false
    const { outcome, intendedMs, doneMs } = operation
    const excessMs = doneMs - intendedMs - limitMs
    if (outcome === 'ok' && this.#outsideMs({ fromMs: intendedMs, toMs: doneMs }) >= excessMs) return true
    return this.followsOverload(operation)
  }

  /** Whether the machine was overloaded during an operation, or shortly before it. */
  followsOverload({ intendedMs, doneMs }: ClientOperation): boolean {
    return policy.starvationLookbacksMs.some((ms) =>
      this.#wasOverloaded({ fromMs: Math.min(intendedMs, doneMs - ms), toMs: doneMs }),
    )
  }

  #wasOverloaded(span: Span): boolean {
    return this.#outsideMs(span) >= policy.overloadedRatio * (span.toMs - span.fromMs)
  }

  #outsideMs(span: Span): number {
    return this.#longest(span, 'outsideMs')?.ms ?? 0
  }

  /** The longest wait of any one container. Containers wait concurrently, so their delays are never added. */
  #longest(span: Span, part: 'waitMs' | 'outsideMs'): CpuWait | null {
    let longest: CpuWait | null = null
    for (const { host, intervals } of this.#hosts) {
      const [service, site] = host.split('.')
      const remotes = service === 'client' ? [] : this.#record.environment?.hosts
      const remote = remotes?.find(({ sites }) => sites.some((candidate) => candidate === site))
      const inside = intervals.slice(
        firstAfter(intervals, span.fromMs, ({ toMs }) => toMs),
        firstAfter(intervals, span.toMs, ({ fromMs }) => fromMs),
      )
      const ms = inside.reduce(
        (sum, interval) => sum + (interval[part] * overlapMs(interval, span)) / (interval.toMs - interval.fromMs),
        0,
      )
      if (inside.length > 0 && (longest === null || ms > longest.ms))
        longest = { host, ms, ...(remote && { remoteHost: remote.name }) }
    }
    return longest
  }
}
