// Summarizes the load of the machine for reports. No verdict depends on this summary.
import type { MachineLoadSummary } from '#protocol/journal.ts'
import type { Sample } from '#protocol/sample.ts'
import { sinceMs, type Span } from '#protocol/nanoseconds.ts'
import { isWithin } from '../history/restarts.ts'
import { percentile } from '../incidents/service.ts'
import type { DrillRecord } from '../record.ts'
import type { Starvation } from './starvation.ts'

const saturatedUtilization = 0.95
/** Injecting a fault can itself occupy every CPU for a second or two. */
const minSaturatedMs = 3000

function meanUtilization(samples: readonly Sample[], host?: string): number | null {
  const busy = samples.flatMap(({ machine }) => (host ? machine.hosts?.[host] : machine.cpuUtilization) ?? [])
  return busy.length === 0 ? null : round(busy.reduce((sum, each) => sum + each, 0) / busy.length)
}

/** Whether the local machine had almost no idle CPU time in `span`. False for a short span, or without samples. */
export function wasSaturated({ samples, originNs }: DrillRecord, span: Span): boolean {
  if (span.toMs - span.fromMs < minSaturatedMs) return false
  const inside = samples.filter(({ atNs }) => isWithin(sinceMs(originNs, atNs), span))
  return (meanUtilization(inside) ?? 0) >= saturatedUtilization
}

export function machineLoadOf(samples: readonly Sample[], starvation: Starvation, load: Span): MachineLoadSummary {
  const hosts = [...new Set(samples.flatMap(({ machine }) => Object.keys(machine.hosts ?? {})))]
  const late = samples.map(({ machine }) => machine.lateMs)
  const wait = load.toMs > load.fromMs ? starvation.longestWait(load) : null
  return {
    samples: samples.length,
    cpuUtilization: meanUtilization(samples),
    ...(hosts.length > 0 && { hosts: Object.fromEntries(hosts.map((host) => [host, meanUtilization(samples, host)])) }),
    cpuWait: wait === null ? null : { ...wait, ms: round(wait.ms), ratio: round(wait.ms / (load.toMs - load.fromMs)) },
    medianEventLoopLagMs: percentile(late, 0.5),
    maxEventLoopLagMs: percentile(late, 1),
  }
}

export function round(value: number): number {
  return Math.round(value * 1000) / 1000
}
