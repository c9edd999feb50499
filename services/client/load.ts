// Runs one plan: sends each operation when it is due, whatever became of the earlier ones (open loop), and records how it ended.
import type { Layout } from '#protocol/layout.ts'
import type { LoadPlan, LoadStatus, Operation } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { messageOf } from '#runtime/message-of.ts'
import { arrivals, type Arrival } from '#runtime/arrivals.ts'
import type { AttemptRequest, Ending } from '#runtime/attempt.ts'
import { withAttachment } from './attach.ts'
import { isOwnShortage } from './ending.ts'
import type { Locate } from './locate.ts'
import type { OperationLog } from './operation-log.ts'
import type { Described } from './workloads/workload.ts'
import { workloads } from './workloads/workloads.ts'

export interface LoadOptions {
  readonly layout: Layout
  readonly area: Area
  readonly plan: LoadPlan
  readonly log: OperationLog
  readonly attempt: (request: AttemptRequest) => Promise<Ending>
  readonly locate: Locate
}

export interface Load {
  status(): Pick<LoadStatus, 'running' | 'planned' | 'inFlight' | 'done'>
  /** No arrival intended at `untilNs` or later is turned to any more; 0: none at all. */
  endAt(untilNs: bigint): void
  /** Resolves when the last arrival has been answered. */
  readonly ended: Promise<void>
}

export function startLoad(options: LoadOptions): Load {
  const { layout, plan, area, log } = options
  const startNs = BigInt(plan.startNs)
  const workload = workloads[plan.workload](plan, area)
  const source = arrivals(layout, plan, area)
  let upcoming = source.next()
  /** What is intended at it or later is not the load's any more. */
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
    const ending = await send(options, operation)
    inFlight -= 1
    const doneNs = monotonicNs()
    const conclusion = workload.classify(operation, ending, doneNs)
    const sentNs = ending.sentNs === null ? null : `${ending.sentNs}`
    settle({
      ...common,
      ...conclusion,
      sentNs,
      doneNs: `${doneNs}`,
      status: ending.status,
      shed: isOwnShortage(ending),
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
        // Rounded up: an operation is never sent before its time. Long waits are cut, since timers drift.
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

/** All requests of an operation together within the plan's time limit. */
async function send(options: LoadOptions, operation: Described): Promise<Ending> {
  const deadlineNs = monotonicNs() + BigInt(Math.round(options.plan.timeoutMs * 1e6))
  const ending = await sendBy(deadlineNs, options, operation)
  if (options.layout.attachments !== true || operation.kind === 'read') return ending
  return withAttachment(operation.key, ending, (request) => sendBy(deadlineNs, options, { ...operation, request }))
}

/** Finds the other side and sends. */
async function sendBy(deadlineNs: bigint, options: LoadOptions, operation: Described): Promise<Ending> {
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
