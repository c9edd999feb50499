// The rules under "Stuck clients" in contributing/measuring.md. Operations are those of one area, in scheduled order.
import type { Cause } from './causes.ts'
import { hasEpochs, type DrillFiles, type Op } from './files.ts'
import type { RecoveryResult, Thresholds } from './restored.ts'

export interface Setting {
  readonly files: DrillFiles
  readonly causes: readonly Cause[]
  readonly thresholds: Thresholds
}

const sendersOf = ({ senders = [], request }: Op) =>
  request === undefined ? senders : [...senders, `request ${request}`]

/** For each failed operation and each of its senders: the rest of its failure run, and the start of the next success. */
function tailsOf({ files, causes }: Setting, operations: readonly Op[]) {
  return operations.flatMap((first, index) =>
    (first.outcome === 'ok' ? [] : sendersOf(first)).map((sender) => {
      const split = causes.find(({ t0 }) => t0 > first.intended)?.t0 ?? Infinity
      const tail = { from: first.intended, to: first.intended, length: 0, next: Infinity }
      for (const op of operations.slice(index)) {
        if (!sendersOf(op).includes(sender) || (hasEpochs(files.record) && op.isWrite !== first.isWrite)) continue
        if (op.outcome === 'ok') return { ...tail, next: op.started ?? op.intended }
        if (op.intended < split) [tail.to, tail.length] = [op.intended, tail.length + 1]
      }
      return tail
    }),
  )
}

export function withStuckPeriods(setting: Setting, operations: readonly Op[]): readonly Op[] {
  const chance = 1 - setting.thresholds.successRate
  const stuck = tailsOf(setting, operations).filter(({ length }) => chance ** length < 0.000_002)
  return operations.map((op) =>
    stuck.some(({ from, to }) => from < op.intended && op.intended < to) ? { ...op, outcome: 'failed' } : op,
  )
}

export function untilAllSucceeded(
  setting: Setting,
  operations: readonly Op[],
  t0: number,
  result: RecoveryResult,
): RecoveryResult {
  if (result.kind !== 'time' || result.to === Infinity) return result
  const tails = tailsOf(setting, operations).filter(({ from, to }) => to >= t0 && from < t0 + result.to)
  const to = Math.max(result.to, ...tails.map(({ next }) => next - t0))
  return to === Infinity ? { kind: 'out', atLeast: result.from } : { ...result, to }
}
