// Compares the work of a twin in a generated region with that of its original before the fault. The rule
// `service-recovery` cannot do that, because a twin has no healthy period, and is stopped again at the end of a drill.
import { DependencyMap, edgesOf, findRecurringUse, totalOf } from '#judge/measure/services/dependencies.ts'
import { messageOfLine, mostTelling } from '#judge/measure/services/error-lines.ts'
import { countLines, isAccepted, kindsOf, searchIn, templatesOf } from '#judge/measure/services/log-kinds.ts'
import { countRounds, silenceMs } from '#judge/measure/services/recurrence.ts'
import { isWithin, sinceMs, type Span } from '#schema/nanoseconds.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { twinOf } from '#schema/topology/second-region.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { policy } from '../../policy.ts'
import type { DrillRecord } from '../record.ts'

interface Takeover {
  readonly record: DrillRecord
  readonly original: ObservedService
  readonly twin: ObservedService
  /** The start of the first step that disturbed the original. */
  readonly disturbedMs: number
  /** The period in which region b had the users. */
  readonly served: Span
}

/** Requests verify a service that they reach, but only its own calls show that a worker does anything. */
function findIdleness({ record: { evidence }, original, twin, disturbedMs, served }: Takeover): string | undefined {
  const { unreachable } = new DependencyMap(evidence.services!.services, evidence.traffic ?? [])
  if (!unreachable.includes(original)) return undefined
  const callsOf = ({ name }: ObservedService) => edgesOf(evidence).filter(({ caller }) => caller === name)
  for (const [port, edges] of Map.groupBy(callsOf(original), (edge) => edge.port)) {
    const use = findRecurringUse(original, edges, disturbedMs)
    if (use === null) continue
    const latest = {
      ...served,
      fromMs: served.toMs - silenceMs(use.used.slice(-policy.minRounds).map(({ endMs }) => endMs)),
    }
    const calls = callsOf(twin).filter((edge) => edge.port === port)
    if (totalOf(calls, use.counter, latest) === 0)
      return `${original.name} kept using ${edges[0]!.callee} before the move, but ${twin.name} does not`
  }
  return undefined
}

function findNewLine({ record, original, twin, disturbedMs, served }: Takeover): string | undefined {
  const { accept = nothingAccepted } = record.runbook.topology
  const inOriginal = searchIn([original])
  const recurring = kindsOf(templatesOf(twin)).filter((kind) => {
    const timesMs = kind.bursts.map(([atMs]) => atMs).filter((atMs) => isWithin(atMs, served))
    const isRecurring = countRounds(timesMs) >= policy.minRounds && served.toMs - timesMs.at(-1)! < silenceMs(timesMs)
    return isRecurring && !isAccepted(kind, accept) && inOriginal(kind).every(([atMs]) => atMs >= disturbedMs)
  })
  const line = mostTelling(recurring.map((kind) => ({ ...kind, count: countLines(kind.bursts) })))
  return (
    line && `${twin.name} keeps logging a line that ${original.name} did not: ${quoteOutput(messageOfLine(line.text))}`
  )
}

/** Describes how a running twin differs from its original. Undefined if it does not, or if the item is no such service. */
export function findTwinDifference({ holder, successor }: StateItem, record: DrillRecord): string | undefined {
  const { steps, originNs, evidence } = record
  const [original, twin] = [holder, twinOf(holder)].map((name) =>
    evidence.services?.services.find((service) => service.name === name),
  )
  const [move, next] = steps.filter(({ action }) => action !== null)
  if (original === undefined || twin?.name !== successor || move === undefined) return undefined
  const first = steps.find(({ kind, action }) => kind === 'fault' || action !== null)!
  const { observed } = evidence.services!
  const toMs = Math.min(observed.toMs, next ? sinceMs(originNs, next.fromNs) : Infinity)
  const served = { fromMs: sinceMs(originNs, move.toNs), toMs }
  const takeover = { record, original, twin, disturbedMs: sinceMs(originNs, first.fromNs), served }
  return findIdleness(takeover) ?? findNewLine(takeover)
}
