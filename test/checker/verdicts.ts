// Audits the verdicts that could hide a failure: an RTO or error rate reported as met, and a missed time attributed to CPU starvation.
// These are necessary conditions from contributing/measuring.md. They use the journal's times, which journal-metrics.ts verifies.
import { z } from 'zod'
import { trafficSteps } from './causes.ts'
import type { Span } from './collected.ts'
import { interventionAfter } from './cut-off.ts'
import { errorRateOf } from './error-rate.ts'
import { indexDrill } from './metrics.ts'
import { nanoseconds, type DrillFiles } from './files.ts'
import { longestGap } from './gaps.ts'
import type { Drill } from './incidents.ts'

const text = z.string()
const ms = z.number().nullable()
const range = z.object({ highMs: ms }).nullable()
const result = z.object({ status: text, measured: text })

export const sampleLine = z.object({
  cpuWait: z.record(text, z.array(z.object({ fromNs: text, toNs: text, waitMs: z.number() }))).optional(),
})
type Samples = readonly z.infer<typeof sampleLine>[]

export const journalVerdictsSchema = z.object({
  objectives: z.array(result.extend({ name: text, incidents: z.array(result.extend({ id: text })) })),
  outage: z.object({ longestMs: ms, resolutionMs: ms }),
  incidents: z.array(
    z.object({
      id: text,
      t0: z.object({ ns: text }),
      restoredMs: ms,
      resolutionMs: ms,
      restoredRange: range,
      firstWriteRange: range,
    }),
  ),
  checks: z.array(z.object({ name: text, status: text })),
})

/** An upper bound in ms: every interval that touches the span counts in full. */
function waitOf(samples: Samples, host: string, span: Span, origin: bigint): number {
  return samples
    .flatMap(({ cpuWait }) => cpuWait?.[host] ?? [])
    .filter(({ fromNs, toNs }) => nanoseconds(fromNs, origin) < span.to && nanoseconds(toNs, origin) > span.from)
    .reduce((sum, { waitMs }) => sum + waitMs, 0)
}

/** Finds objectives that a lower bound met, and an excessive error rate that passed. */
function unearnedPasses(drill: Drill, journal: z.infer<typeof journalVerdictsSchema>): readonly string[] {
  const lines: string[] = []
  for (const { id, restoredRange, firstWriteRange } of journal.incidents)
    for (const [name, bounds] of Object.entries({ rto: restoredRange, 'rto-first-write': firstWriteRange })) {
      const results = journal.objectives.find((objective) => objective.name === name)?.incidents ?? []
      if (bounds?.highMs === null && results.some((each) => each.id === id && each.status === 'met'))
        lines.push(`${name}: reported as met, but ${id} has only a lower bound`)
    }
  const { failed = 0, operations = 0 } = errorRateOf(drill) ?? {}
  const isWithin = (operations - failed) / operations >= drill.thresholds.successRate - 1e-9
  if (!isWithin && journal.checks.some(({ name, status }) => name === 'error rate' && status === 'pass'))
    lines.push(`error rate: passed, but ${failed} of ${operations} operations failed`)
  return lines
}

/** Finds database failovers that met `app-recovery` although the record contradicts it. */
function unearnedRecoveries(
  { files, counted }: Drill,
  journal: z.infer<typeof journalVerdictsSchema>,
): readonly string[] {
  const { faults, originNs, runbook } = files.record
  const at = (ns: string): number => nanoseconds(ns, BigInt(originNs))
  const results = journal.objectives.find(({ name }) => name === 'app-recovery')?.incidents ?? []
  const wasDrained = faults.some(({ mode, connections }) => mode === 'silent' && connections?.['idle'] === 0)
  return faults
    .filter((fault) => results.some(({ id, status }) => id === fault.id && status === 'met'))
    .flatMap(({ id, firstNs, databaseBackNs = firstNs, healBeganNs, connections, mode }) => {
      const [from, back, heal] = [at(firstNs), at(databaseBackNs), at(healBeganNs ?? firstNs)]
      const highMs = journal.incidents.find((incident) => incident.id === id)?.restoredRange?.highMs ?? Infinity
      const { open = 0, used = 0, idle = 0 } = connections ?? {}
      const contradictions = {
        'took too long': highMs - (back - from) / 1e6 > Number(runbook.objectives?.['app-recovery'] ?? 10_000),
        'left old connections': ['hung', 'active', 'connecting'].some((state) => connections?.[state] !== 0),
        'left untested connections': idle > 0 && !(mode === 'read-only' && idle < open && wasDrained),
        'reset no idle connection': connections?.['spare'] === 0,
        'bypassed the pool': used === 0 && (open > 0 || files.record.stack?.isAvailabilityOnly === true),
        'was not noticed': !counted.some(
          (op) =>
            op.intended > from &&
            op.intended < back &&
            (op.outcome !== 'ok' || op.done - op.intended > (back - from) / 4),
        ),
        'ended a container': files.timeline.some(
          ({ kind, atNs }) => kind === 'container-died' && at(atNs) >= from && at(atNs) < heal,
        ),
      }
      return Object.entries(contradictions).flatMap(([fact, isTrue]) =>
        isTrue ? `app-recovery: reported as met, but ${id} ${fact}` : [],
      )
    })
}

/** Checks each top-level hold with `expect.from` against the operations that it must count and those that it may count. */
function miscountedHolds(
  { files: { record }, areas }: Drill,
  journal: z.infer<typeof journalVerdictsSchema>,
): readonly string[] {
  const { method } = record.runbook
  const timeOf = (index: number, end: 'fromNs' | 'toNs'): number =>
    nanoseconds(record.steps.find(({ at }) => at === `method[${index}]`)?.[end] ?? '0', BigInt(record.originNs))
  return method.flatMap(({ expect }, index) => {
    if (expect?.from === undefined) return []
    const [from, to] = [timeOf(index, 'fromNs'), timeOf(index, 'toNs')]
    const firstFault =
      method
        .slice(0, index)
        .findLastIndex((step) => !step.fault && !step.parallel && !trafficSteps.some((kind) => step[kind])) + 1
    const since = timeOf(firstFault, 'fromNs')
    const own = expect.from
      .flatMap((area) => areas.get(area)?.operations ?? [])
      .filter(({ shed, isProbe }) => !shed && !isProbe)
    const failed = own.filter(({ outcome, isVoid }) => outcome !== 'ok' && !isVoid)
    const acked = own.filter(
      (op) => op.isWrite && (op.outcome === 'ok' || op.isVoid) && (op.sent ?? 0) >= from && op.done <= to,
    )
    const certain = failed.filter(({ intended, done }) => intended >= from && done < to)
    const possible = failed.filter(({ intended, done }) => intended < to && done >= since)
    const bounds = { failed: [certain, possible], acked: [acked, acked] } as const
    return Object.entries(bounds).flatMap(([metric, [{ length: min }, { length: max }]]) => {
      const name = `step ${index + 1}: ${metric}`
      const count = Number.parseInt(journal.objectives.find((each) => each.name === name)?.measured ?? '')
      return count < min || count > max ? `${name}: journal ${count}, checker ${min} to ${max}` : []
    })
  })
}

/** Returns one line for each verdict that the record does not support. */
export function unsupportedVerdicts(
  files: DrillFiles,
  samples: Samples,
  journal: z.infer<typeof journalVerdictsSchema>,
): readonly string[] {
  const { record } = files
  const origin = BigInt(record.originNs)
  const lines: string[] = []
  const auditExcuse = (name: string, measured: string, span: Span, lowMs: number): void => {
    const host = /(\S+) waited .* for a CPU/.exec(measured)?.[1]
    const excessMs = lowMs - Number(record.runbook.objectives?.[name] ?? 0)
    if (host !== undefined && waitOf(samples, host, span, origin) < excessMs)
      lines.push(`${name}: the CPU wait of ${host} cannot explain the miss`)
  }
  const objective = (name: string) => journal.objectives.find((each) => each.name === name)
  for (const { id, t0, restoredMs, resolutionMs } of journal.incidents) {
    const rto = objective('rto')?.incidents.find((each) => each.id === id)
    if (rto === undefined || restoredMs === null) continue
    const from = nanoseconds(t0.ns, origin)
    const lowMs = restoredMs - (resolutionMs ?? 0)
    auditExcuse('rto', rto.measured, { from, to: from + restoredMs * 1e6 }, lowMs)
    if (rto.status === 'met' && interventionAfter(record, from) < from + lowMs * 1e6)
      lines.push(`rto: reported as met, but ${id} lasted until the drill intervened`)
  }
  const drill = indexDrill(files)
  const { counted, load } = drill
  const gap = longestGap(counted, load, load.to)
  const { longestMs, resolutionMs } = journal.outage
  if (gap !== null && longestMs !== null)
    auditExcuse('longest-gap', objective('longest-gap')?.measured ?? '', gap, longestMs - (resolutionMs ?? 0))
  return [
    ...lines,
    ...unearnedPasses(drill, journal),
    ...unearnedRecoveries(drill, journal),
    ...miscountedHolds(drill, journal),
  ]
}
