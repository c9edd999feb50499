// Live status of a running step, for display only. It uses data that was already collected and sends no requests.
import { percentile } from '#harness/measure/incidents/service.ts'
import { siteEntries } from '#protocol/layout.ts'
import type { SingleStep } from '#protocol/runbook.ts'
import type { DataSetLoad } from './data-set-load.ts'
import type { StepStatus } from './progress.ts'
import type { Sample } from '#protocol/sample.ts'

const windowMs = 3000
/** Operations are fetched every two seconds, so an area that was not read for this long is unreachable. */
const staleAfterMs = 5000

type StatusSource = Pick<DataSetLoad, 'operations' | 'endedSince' | 'areasRead'>

/** Returns a function that reads the current status of a step that starts now. */
export function trackStepStatus(
  step: Pick<SingleStep, 'hold' | 'wait-for' | 'exec' | 'http'>,
  source: StatusSource,
  latestSample: () => Sample | undefined,
): () => StepStatus {
  const startMs = performance.now()
  const limitMs = step.hold ?? (step['wait-for'] ?? step.exec ?? step.http)?.within
  return () => {
    const latest = source.areasRead(staleAfterMs).length === 0 ? undefined : source.operations.at(-1)
    const recent = latest === undefined ? [] : source.endedSince(BigInt(latest.doneNs) - BigInt(windowMs * 1e6))
    const latenciesMs = recent
      .filter(({ outcome }) => outcome === 'ok')
      .map(({ intendedNs, doneNs }) => Number(BigInt(doneNs) - BigInt(intendedNs)) / 1e6)
    const [primary] = siteEntries(latestSample()?.nodes ?? {})
      .filter(([, node]) => node.role === 'primary')
      .toSorted(([, left], [, right]) => (right.epoch ?? 0) - (left.epoch ?? 0))
    return {
      remainingMs: limitMs === undefined ? null : Math.max(0, limitMs - (performance.now() - startMs)),
      primary: primary?.[0] ?? null,
      successRate: recent.length === 0 ? null : latenciesMs.length / recent.length,
      p99Ms: percentile(latenciesMs, 0.99),
    }
  }
}
