// Splits the lost writes of each cause into windows, and computes the bounds of the RPO. Times in ns.
import { healOf, inEffectNs, type Cause } from './causes.ts'
import { isAck, nanoseconds, type Ack, type Op } from './files.ts'
import type { Drill } from './incidents.ts'
import { acceptedCrashTimes, lossWindowOf, type Attribution } from './loss.ts'

interface Window {
  readonly owner: Cause | 'heal'
  readonly count: number
  readonly low: number
  readonly high: number
}

const sentOf = ({ sent, intended }: Op): number => sent ?? intended
const latest = (ops: readonly Op[]): number => ops.reduce((max, op) => Math.max(max, sentOf(op)), -Infinity)
const earliest = (ops: readonly Op[]): number => ops.reduce((min, op) => Math.min(min, sentOf(op)), Infinity)
const writesOf = ({ operations }: Drill): readonly Op[] => operations.filter(({ isWrite, shed }) => isWrite && !shed)

function partsOf(lost: readonly Ack[], rest: readonly Op[], heals: readonly number[]): readonly (readonly Ack[])[] {
  if (lost.length < 2) return [lost]
  const span = (from: number, to: number): number => lost.at(to)!.done - lost.at(from)!.done
  let cut = 1
  for (let index = 2; index < lost.length; index += 1) if (span(index - 1, index) > span(cut - 1, cut)) cut = index
  const [left, right] = [lost[cut - 1]!, lost[cut]!]
  const [before, pause, after] = [span(0, cut - 1), span(cut - 1, cut), span(cut, -1)]
  const inside = rest.filter((op) => sentOf(op) > left.done && sentOf(op) < right.sent)
  const own = inside.filter(({ area }) => area === right.area)
  const lasts = (ops: readonly Op[]): boolean => latest(ops) - earliest(ops) >= 3e9
  const isSeparate = heals.some((at) => at > left.done && at <= right.done)
    ? inside.some((op) => isAck(op)) && lasts(own) && (pause > before || pause > after)
    : lasts(own.filter((op) => isAck(op))) && pause > before + after
  return isSeparate ? [...partsOf(lost.slice(0, cut), rest, heals), ...partsOf(lost.slice(cut), rest, heals)] : [lost]
}

/** @param attempts the sending times of writes without an ack */
function downtimeOf(attempts: readonly number[]): number {
  const sorted = attempts.toSorted((left, right) => left - right)
  let total = 0
  for (let index = 1; index < sorted.length; index += 1)
    if (sorted[index]! - sorted[index - 1]! <= 1e9) total += sorted[index]! - sorted[index - 1]!
  return total >= 3e9 ? total : 0
}

export function windowsOf(drill: Drill, attribution: Attribution): readonly Window[] {
  const { faults, originNs } = drill.files.record
  const origin = BigInt(originNs)
  const gone = new Set<Op>([...attribution.values()].flat())
  const rest = writesOf(drill).filter((op) => !gone.has(op))
  const surviving = rest.filter((op) => isAck(op))
  return [...attribution].flatMap(([cause, lost]) => {
    if (cause === undefined) return []
    const heals = faults.flatMap((fault) => {
      const [from, verified] = [healOf(fault, origin), fault.recoveredNs ?? fault.healedNs]
      const to = Math.max(from, verified ? nanoseconds(verified, origin) : from)
      return fault.background || from <= cause.t0 ? [] : { from, to }
    })
    const sorted = lost.toSorted((left, right) => left.done - right.done)
    return partsOf(
      sorted,
      rest,
      heals.map(({ from }) => from),
    ).map((part): Window => {
      const [oldest, newest] = [part[0]!, part.at(-1)!]
      const low = lossWindowOf(part, cause.t0, surviving, drill.causes)
      const earlier = rest.filter((op) => op.area === oldest.area && sentOf(op) < oldest.sent)
      const start = latest(earlier.filter((op) => sentOf(op) > cause.t0 || isAck(op)))
      const lastAck = [...surviving, ...[...attribution.values()].flat()].reduce(
        (max, { done }) => (done < oldest.done ? Math.max(max, done) : max),
        -Infinity,
      )
      const attempts = rest.filter((op) => op.area === oldest.area && !isAck(op)).map(sentOf)
      const down = downtimeOf(attempts.filter((sent) => sent >= start && sent > lastAck && sent < oldest.done))
      let end = oldest.done + low
      if (end === newest.done)
        end = Math.max(end, earliest(rest.filter((op) => op.area === newest.area && sentOf(op) > newest.sent)))
      const isOfHeal = heals.some(({ from, to }) => oldest.done >= from && oldest.done <= to + inEffectNs)
      return { owner: isOfHeal ? 'heal' : cause, count: part.length, low, high: end - start - down }
    })
  })
}

/** Infinity if the RPO is only a lower bound. */
export function upperBoundOf(drill: Drill, windows: readonly Window[]): number {
  const { record, finalReads } = drill.files
  const markers = acceptedCrashTimes(drill.files).length === 0 ? record.markers : []
  if (markers?.some(({ outcome, key }) => outcome === 'ok' && finalReads.primary?.keys.includes(key) === false))
    return Infinity
  if (windows.length > 0) return Math.max(...windows.map(({ high }) => high))
  const resolutions = drill.causes
    .filter(({ cause }) => cause === 'fault' || cause === 'outage' || cause === 'manual')
    .map(({ t0 }) => {
      const done = writesOf(drill).filter((op) => op.done <= t0)
      const sent = latest(done)
      return done.findLast((op) => sentOf(op) === sent)?.outcome === 'ok' ? t0 - sent : 0
    })
  return Math.max(0, ...resolutions)
}
