// Live status of a running step, for display only.
import { type LeafStep, needsLoad } from '#schema/runbook/runbook-steps.ts'
import { isAcked } from '#judge/measure/history/operations.ts'
import type { WorldClock } from '#observe/world-clock.ts'
import { timeLimitOf } from '#schema/runbook/runbook-steps.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import type { DataSetLoad } from '#observe/requests/data-set-load.ts'
import type { StepStatus } from '#extensions/progress.ts'
import type { Sample } from '#schema/record/sample.ts'
import type { CountedAreas } from './isolation.ts'

const windowMs = 3000
/** Operations are fetched at least every two seconds, so an area that was not read for this long is unreachable. */
const staleAfterMs = 5000

type StatusSource = Pick<
  DataSetLoad,
  'runbook' | 'operations' | 'fromNs' | 'endedSince' | 'areasRead' | 'readAgoMs' | 'readers'
>

/** Returns a function that reads the current status of a step that starts now. */
export function trackStepStatus(
  step: Pick<SingleStep, 'hold' | 'wait-for' | 'exec' | 'http' | 'start'>,
  position: string,
  source: StatusSource,
  clock: Pick<WorldClock, 'estimate'>,
  latestSample: () => Sample | undefined,
  counted: CountedAreas,
): () => StepStatus {
  const startMs = performance.now()
  const limitMs = timeLimitOf(step)
  return () => {
    // Fetch new operations in the background for the next call. The collector fetches them only every two seconds, so
    // an outage would appear that late.
    for (const reader of source.readers.values()) reader.read().catch(() => {})
    const [nowNs, agesMs] = [clock.estimate(), source.areasRead(staleAfterMs).map((area) => source.readAgoMs([area]))]
    // End the window at the latest fetch, and not at the latest operation, because none completes while all requests
    // hang.
    const readNs = nowNs === null || agesMs.length === 0 ? null : nowNs - BigInt(Math.round(Math.min(...agesMs) * 1e6))
    const ended = readNs === null ? [] : source.endedSince(readNs - BigInt(windowMs * 1e6))
    const areas = counted(source.runbook.load.from)
    const recent = ended.filter(({ area }) => areas.includes(area))
    const succeeded = recent.filter(({ outcome }) => outcome === 'ok')
    return {
      position,
      remainingMs: limitMs === undefined ? null : Math.max(0, limitMs - (performance.now() - startMs)),
      primaries: (latestSample()?.members ?? []).flatMap(({ role, service }) => (role === 'primary' ? service : [])),
      sinceAckMs: readNs === null || source.runbook.load.reads === 1 ? null : Number(readNs - lastAckNs(source)) / 1e6,
      successRate: recent.length === 0 ? null : succeeded.length / recent.length,
    }
  }
}

/** The time of the latest ack. Areas are fetched separately, so the last write in the list may not be the latest. */
function lastAckNs(source: StatusSource): bigint {
  const listedNs = BigInt(source.operations.findLast(isAcked)?.doneNs ?? source.fromNs)
  return source
    .endedSince(listedNs)
    .filter(isAcked)
    .reduce((latest, { doneNs }) => (BigInt(doneNs) > latest ? BigInt(doneNs) : latest), listedNs)
}

/** Such as `step 2/5`. */
export function describePosition(leaves: readonly LeafStep[], at: string): string {
  const listed = leaves.filter(({ step }) => step.skipped !== needsLoad)
  return `step ${listed.findIndex((leaf) => leaf.at === at) + 1}/${listed.length}`
}
