// Open-loop load generator: sends each operation on schedule, without waiting for earlier ones, and records the outcome.
import type { Layout } from '#protocol/layout.ts'
import type { LoadPlan, LoadStatus, Operation } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { messageOf } from '#runtime/message-of.ts'
import { arrivals, type Arrival } from '#runtime/arrivals.ts'
import type { AttemptRequest, AttemptOutcome } from '#runtime/attempt.ts'
import { withAttachment } from './attach.ts'
import { isClientExhausted } from './resource-exhaustion.ts'
import type { Locator } from './locate.ts'
import type { OperationLog } from './operation-log.ts'
import type { PlannedOperation } from './workloads/workload.ts'
import { workloads } from './workloads/workloads.ts'

export interface LoadOptions {
  readonly layout: Layout
  readonly area: Area
  readonly plan: LoadPlan
  readonly log: OperationLog
  readonly attempt: (request: AttemptRequest) => Promise<AttemptOutcome>
  readonly locate: Locator
}

export interface Load {
  status(): Pick<LoadStatus, 'running' | 'planned' | 'inFlight' | 'done'>
  /** Skips all operations scheduled at or after `untilNs`. Pass 0 to stop immediately. */
  endAt(untilNs: bigint): void
  /** Resolves when the last operation has completed. */
  readonly ended: Promise<void>
}

export function startLoad(options: LoadOptions): Load {
  const { layout, plan, area, log } = options
  const startNs = BigInt(plan.startNs)
  const workload = workloads[plan.workload](plan, area)
  const source = arrivals(layout, plan, area)
  let upcoming = source.next()
  let untilNs: bigint | null = null
  let planned = 0
  let inFlight = 0
  let done = 0
  let timer: NodeJS.Timeout | null = null
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()

  const isOver = (): boolean =>
    upcoming.done === true || (untilNs !== null && startNs + upcoming.value.offsetNs >= untilNs)
  const settle = (operation: Operation): void => {
    done += 1
    log.append(operation)
  }

  const perform = async (arrival: Arrival, intendedNs: bigint, startedNs: bigint): Promise<void> => {
    const operation = workload.generate(arrival, intendedNs)
    const common = {
      area,
      seq: arrival.seq,
      kind: operation.kind,
      key: operation.key,
      intendedNs: `${intendedNs}`,
      startedNs: `${startedNs}`,
    }
    if (inFlight >= plan.maxInFlight) {
      const reason = `shed: ${inFlight} operations in flight`
      const nothing = { sentNs: null, status: null, orderId: operation.orderId, region: null, epoch: null }
      settle({ ...common, ...nothing, doneNs: `${monotonicNs()}`, outcome: 'failed', reason, shed: true })
      return
    }
    inFlight += 1
    const result = await send(options, operation)
    inFlight -= 1
    const doneNs = monotonicNs()
    const conclusion = workload.classify(operation, result, doneNs)
    const sentNs = result.sentNs === null ? null : `${result.sentNs}`
    settle({
      ...common,
      ...conclusion,
      sentNs,
      doneNs: `${doneNs}`,
      status: result.status,
      shed: isClientExhausted(result),
    })
    if (isOver() && inFlight === 0) end()
  }

  const wake = (): void => {
    timer = null
    for (;;) {
      if (upcoming.done === true || isOver()) break
      const intendedNs = startNs + upcoming.value.offsetNs
      const nowNs = monotonicNs()
      const aheadNs = intendedNs - nowNs
      if (aheadNs > 0n) {
        // Round up so that no operation is sent early. Cap the wait because timers drift.
        timer = setTimeout(wake, Math.min(1000, Math.ceil(Number(aheadNs) / 1e6)))
        return
      }
      planned += 1
      void perform(upcoming.value, intendedNs, nowNs)
      upcoming = source.next()
    }
    if (inFlight === 0) end()
  }
  wake()

  return {
    ended,
    status: () => ({ running: !isOver() || inFlight > 0, planned, inFlight, done }),
    endAt(atNs) {
      untilNs = untilNs === null || atNs < untilNs ? atNs : untilNs
      if (!isOver()) return
      if (timer !== null) clearTimeout(timer)
      if (inFlight === 0) end()
    },
  }
}

/** Sends the requests of one operation. They share the plan's timeout. */
async function send(options: LoadOptions, operation: PlannedOperation): Promise<AttemptOutcome> {
  const deadlineNs = monotonicNs() + BigInt(Math.round(options.plan.timeoutMs * 1e6))
  const result = await sendBy(deadlineNs, options, operation)
  if (options.layout.attachments !== true || operation.kind === 'read') return result
  return withAttachment(operation.key, result, (request) => sendBy(deadlineNs, options, { ...operation, request }))
}

async function sendBy(deadlineNs: bigint, options: LoadOptions, operation: PlannedOperation): Promise<AttemptOutcome> {
  let origin: string
  try {
    origin = await options.locate(operation.kind)
  } catch (error) {
    const reason = `no address: ${messageOf(error)}`
    return { sentNs: null, status: null, body: null, error: reason }
  }
  const timeoutMs = Number(deadlineNs - monotonicNs()) / 1e6
  if (timeoutMs <= 0) return { sentNs: null, status: null, body: null, error: 'timeout' }
  return options.attempt({ ...operation.request, origin, timeoutMs })
}
