// Indexes a history for the measurement of its incidents.
import type { Area } from '#schema/topology/sites.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { policy } from '../../policy.ts'
import type { History } from '../history/history.ts'
import { type AckedWrite, ackedWrites, type ClientOperation, isAnsweredRead } from '../history/operations.ts'
import { increasing } from '../sorted.ts'
import { faultEnds, faultSpans, timedFaults } from '../history/fault-spans.ts'
import { type AreaAvailability, observeAvailability } from './availability.ts'
import { type Cause, causesOf, specOf } from './causes.ts'
import { isExcluded, type Isolation, isolationsOf } from './isolation.ts'
import { attributeLoss, type LossByCause, voidWrites, writesBeforeRestore } from './lost-writes.ts'
import { type Thresholds, thresholdsOf } from './windows.ts'

/**
 * The writes of one or all client areas. Void writes (sent during a fault and then lost) have the outcome `unknown`.
 */
export interface Writes {
  /** The acknowledged writes, sorted by completion time. */
  readonly acks: readonly AckedWrite[]
  /** The writes, sorted by send time. */
  readonly sent: readonly ClientOperation[]
  /** Times of acks, ascending. */
  readonly ackMs: readonly number[]
  /** Intended times, ascending. */
  readonly intendedMs: readonly number[]
}

export function writesOf(operations: readonly ClientOperation[]): Writes {
  const writes = operations.filter(({ kind }) => kind === 'write')
  const acks = ackedWrites(writes)
  return {
    acks,
    sent: writes.filter(({ shed }) => shed !== true).toSorted((left, right) => left.sentMs - right.sentMs),
    ackMs: acks.map(({ doneMs }) => doneMs),
    intendedMs: writes.map(({ intendedMs }) => intendedMs).toSorted((left, right) => left - right),
  }
}

export interface MeasurementContext extends History {
  readonly thresholds: Thresholds
  /** The causes of the incidents, in chronological order. */
  readonly causes: readonly Cause[]
  readonly lostByCause: LossByCause
  /** End times of non-background faults. */
  readonly endsMs: readonly number[]
  /**
   * Operations by client area. Excludes shed operations, and successes that the client sent late. Void writes (sent
   * during a fault and then lost) count as failures.
   */
  readonly availability: ReadonlyMap<Area, AreaAvailability>
  /** Computes the availability of any subset of the operations, such as one named request, in the same way. */
  readonly seriesOf: (isIncluded: (operation: ClientOperation) => boolean) => AreaAvailability
  /**
   * The probe writes that were not shed, sorted by scheduled time. Void writes (see `voidWrites`) count as failures.
   */
  readonly probes: readonly ClientOperation[]
  readonly isolations: readonly Isolation[]
  /** False for the operations of an isolated area. */
  readonly isCounted: (operation: ClientOperation) => boolean
  /** All writes of one area, or the counted writes of all areas. */
  readonly writes: (area?: Area) => Writes
  /** Strictly increasing epochs with their start times. */
  readonly epochs: readonly { readonly epoch: number; readonly fromMs: number }[]
}

function epochStarts({ record, acks }: History): MeasurementContext['epochs'] {
  const aborted = new Set(record.events.filter(({ kind }) => kind === 'switchover-aborted').map(({ epoch }) => epoch))
  const taken = record.events.filter(({ kind, epoch }) => kind === 'epoch-taken' && !aborted.has(epoch))
  const observed = [
    { epoch: record.epochBefore?.epoch ?? 0, fromMs: Number.NEGATIVE_INFINITY },
    ...acks.map(({ epoch, doneMs }) => ({ epoch: epoch ?? 0, fromMs: doneMs })),
    // Use the latest possible time, so that the error of a remote clock cannot date a new epoch before its cause.
    ...taken.map(({ epoch = 0, atNs, clockErrorMs: ms = 0 }) => ({
      epoch,
      fromMs: sinceMs(record.originNs, atNs) + ms,
    })),
  ].toSorted((left, right) => left.fromMs - right.fromMs)
  return increasing(observed, ({ epoch }) => epoch)
}

/**
 * Finds the reads that count as an outage although they got a response: long runs of reads that missed their keys,
 * where at least one of those keys had been found before the latest fault or command.
 * @param reads the served reads of one area, in scheduled order
 */
function blindReads(reads: readonly ClientOperation[], causes: readonly Cause[]): readonly ClientOperation[] {
  const firstFoundMs = new Map<string, number>()
  const isOld = ({ key, intendedMs }: ClientOperation): boolean =>
    (firstFoundMs.get(key) ?? Infinity) < (causes.findLast(({ t0Ms }) => t0Ms <= intendedMs)?.t0Ms ?? intendedMs)
  const outages: ClientOperation[][] = []
  let run: ClientOperation[] = []
  for (const read of [...reads, null]) {
    if (read?.stale) {
      run.push(read)
      continue
    }
    if (run.length >= policy.minBlindReads && run.some(isOld)) outages.push(run)
    run = []
    if (read !== null && !firstFoundMs.has(read.key)) firstFoundMs.set(read.key, read.intendedMs)
  }
  return outages.flat()
}

/** Returns a function that gives an operation the outcome that counts for availability. */
function availabilityOutcomes({ operations }: History, causes: readonly Cause[], voided: ReadonlySet<ClientOperation>) {
  const reads = operations.filter(isAnsweredRead)
  const blind = new Set(
    [...Map.groupBy(reads, ({ area }) => area).values()].flatMap((areaReads) => blindReads(areaReads, causes)),
  )
  return (operation: ClientOperation): ClientOperation => {
    if (voided.has(operation)) return { ...operation, outcome: 'unknown' }
    if (!operation.stale) return operation
    return { ...operation, outcome: blind.has(operation) ? 'failed' : 'ok' }
  }
}

export function createMeasurementContext(history: History): MeasurementContext {
  const { record, account, operations } = history
  const causes = causesOf(history)
  const lostByCause = attributeLoss(history, causes, history.lost ?? [])
  const voided = new Set([...voidWrites(lostByCause, causes), ...writesBeforeRestore(history, causes)])
  const asServed = availabilityOutcomes(history, causes, voided)
  const served = operations.map(asServed)
  const probes = account.probes.filter((probe) => probe.shed !== true).map(asServed)
  probes.sort((left, right) => left.intendedMs - right.intendedMs)
  const areas = [...account.areas.keys()]
  const tried = (area: Area, all: readonly ClientOperation[]) =>
    all.filter((operation) => operation.area === area && operation.shed !== true)
  const timed = timedFaults(record)
  const waitedOut = faultSpans(record, true).flatMap(({ fault, fromMs, toMs }) => {
    if (!fault.returnsBeforeHeal && !specOf(record, fault)?.['wait-out']) return []
    if (fault.returnsBeforeHeal || !timed.includes(fault)) return { fromMs, toMs }
    // Extend the period until the next cause, because scattered errors after the heal come from broken connections in
    // the app's pool, and must count as downtime.
    return { fromMs, toMs: causes.find(({ t0Ms }) => t0Ms > toMs)?.t0Ms ?? Infinity }
  })
  const seriesOf: MeasurementContext['seriesOf'] = (isIncluded) => {
    const included = served.filter((operation) => operation.shed !== true && isIncluded(operation))
    included.sort((left, right) => left.intendedMs - right.intendedMs)
    return observeAvailability(included, record.runbook, record.stack.hasEpochs, causes, waitedOut)
  }
  const availability = new Map(areas.map((area) => [area, seriesOf((operation) => operation.area === area)]))
  const isolations = isolationsOf(history, availability, causes)
  const isCounted = (operation: ClientOperation): boolean => !isExcluded(isolations, areas, operation)
  const withProbes = [...served, ...probes]
  const allWrites = writesOf(withProbes.filter(isCounted))
  const writesByArea = new Map(areas.map((area) => [area, writesOf(tried(area, withProbes))]))
  return {
    ...history,
    thresholds: thresholdsOf(record.runbook),
    causes,
    lostByCause,
    endsMs: faultEnds(record).flatMap(({ fault, fromMs }) => (fault.background ? [] : fromMs)),
    availability,
    seriesOf,
    probes,
    isolations,
    isCounted,
    writes: (area) => (area === undefined ? allWrites : (writesByArea.get(area) ?? writesOf([]))),
    epochs: epochStarts(history),
  }
}
