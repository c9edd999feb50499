// The periods in which the load could not have noticed an outage.
import type { Span } from '#schema/nanoseconds.ts'
import type { Area } from '#schema/topology/sites.ts'
import { policy } from '../../policy.ts'
import { isLate } from './collection.ts'
import type { ClientOperation } from './operations.ts'

/** A period without load. `toMs` is Infinity if the client shed its operations until the load ended. */
export interface Pause extends Span {
  /** The area whose client paused; undefined if the whole machine paused. */
  readonly area?: Area
  readonly reason: string
}

/** The maximal sequences of consecutive operations that match. */
function runsOf(operations: readonly ClientOperation[], matches: (operation: ClientOperation) => boolean) {
  const runs: ClientOperation[][] = [[]]
  for (const operation of operations)
    if (matches(operation)) runs.at(-1)!.push(operation)
    else if (runs.at(-1)!.length > 0) runs.push([])
  return runs.filter((run) => run.length > 0)
}

/** @param operations the operations of one area, in scheduled order */
function pausesOfClient(operations: readonly ClientOperation[]): readonly Pause[] {
  const isShed = ({ shedFor }: ClientOperation): boolean => shedFor !== undefined
  // Examine reads and writes separately, because a driver may shed writes while it still sends reads.
  const ofEachKind = [...Map.groupBy(operations, ({ kind }) => kind).values()]
  const lastOnes = ofEachKind.map((ofKind) => ofKind.at(-1)!).filter(isShed)
  const runs = [
    ...ofEachKind.flatMap((ofKind) => runsOf(ofKind, isShed)),
    ...runsOf(operations, (operation) => isShed(operation) || isLate(operation)),
  ]
  return runs.flatMap((run) => {
    const { area, intendedMs: fromMs, shedFor = 'the client was late' } = run[0]!
    const last = run.at(-1)!
    const endMs = last.startedMs ?? last.intendedMs
    if (endMs - fromMs <= policy.minOutageMs) return []
    return { area, fromMs, toMs: lastOnes.includes(last) ? Infinity : endMs, reason: shedFor }
  })
}

export function findPauses(operations: readonly ClientOperation[], machineStalls: readonly Span[]): readonly Pause[] {
  const ofMachine = machineStalls
    .filter(({ fromMs, toMs }) => toMs - fromMs > policy.minOutageMs)
    .map(({ fromMs, toMs }) => ({ fromMs, toMs, reason: 'this machine was asleep or offline' }))
  return [...ofMachine, ...[...Map.groupBy(operations, ({ area }) => area).values()].flatMap(pausesOfClient)]
}
