// The latency of each client area before the first fault, and its availability during that fault.
import type { Journal } from '#schema/journal.ts'
import type { Area } from '#schema/sites.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { ClientOperation } from '../history/operations.ts'
import type { MeasurementContext } from '../incidents/context.ts'

export function clientMetrics({ record, account, causes }: MeasurementContext): Journal['clients'] {
  const { faults, originNs, runbook } = record
  const healthyUntilMs = Math.min(
    ...faults.map(({ firstNs }) => sinceMs(originNs, firstNs)),
    ...causes.map(({ t0Ms }) => t0Ms),
  )
  const fault = faults.find(({ outside, background }) => !outside && !background)

  function countDuringFault(area: Area, operations: readonly ClientOperation[]) {
    if (fault?.healBeganNs == null) return null
    // Operations within one timeout of the heal could wait for it.
    const [fromMs, toMs] = [
      sinceMs(originNs, fault.lastNs),
      sinceMs(originNs, fault.healBeganNs) - runbook.load.timeout,
    ]
    const { holes } = account.areas.get(area)!
    if (holes.some((hole) => hole.kind !== 'late' && hole.toMs >= fromMs && hole.fromMs < toMs)) return null
    const scheduled = operations.filter(({ intendedMs }) => intendedMs >= fromMs && intendedMs < toMs)
    return { ok: scheduled.filter(({ outcome }) => outcome === 'ok').length, total: scheduled.length }
  }

  function measure(area: Area, kind: ClientOperation['kind']) {
    const operations = account.operations.filter((operation) => operation.area === area && operation.kind === kind)
    const healthy = operations.filter(({ outcome, doneMs }) => outcome === 'ok' && doneMs < healthyUntilMs)
    const latencies = Float64Array.from(healthy, ({ intendedMs, doneMs }) => doneMs - intendedMs).sort()
    return {
      healthyMedianMs: latencies[Math.floor(latencies.length / 2)] ?? null,
      duringFault: countDuringFault(area, operations),
    }
  }

  return Object.fromEntries(
    [...account.areas.keys()].map((area) => [area, { read: measure(area, 'read'), write: measure(area, 'write') }]),
  )
}
