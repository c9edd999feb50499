// Formats the operations of an anomaly.
import type { Anomaly } from '#schema/journal/consistency.ts'
import type { Transfer } from '#schema/load/workload.ts'
import type { Finding, Step, Write } from './model.ts'

export function describeWrite({ type, value }: Write): string {
  if (type !== 'transfer') return `${type} ${Number(value)}`
  const { from, to, amount } = value as Transfer
  return `transfer ${amount} from account ${from} to ${to}`
}

function describeStep(step: Step): string {
  const place = step.node === null ? '' : ` at ${step.node}`
  if ('values' in step) return `${step.type ?? 'final read'}${place} returned ${JSON.stringify(step.value)}`
  const previous = step.replaced?.length ? `, previous value ${step.replaced.join(' and ')}` : ''
  return `${describeWrite(step)}${place}: ${step.outcome}${previous}`
}

export function toAnomaly(key: string, { kind, summary, steps }: Finding): Anomaly {
  const finite = (ms: number): number | null => (Number.isFinite(ms) ? ms : null)
  const timeline = [...new Set(steps)]
    .sort((left, right) => left.sentMs - right.sentMs || 0)
    .map((step) => ({
      actor: step.area,
      text: describeStep(step),
      sentMs: finite(step.sentMs),
      doneMs: finite(step.doneMs),
    }))
  return { kind, key, summary, timeline }
}
