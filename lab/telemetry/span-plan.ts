// A plain description of a span, timed on the world's monotonic clock, that can be built and tested without the SDK.
import type { Journal } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'

export type Attributes = Readonly<Record<string, string | number | boolean | string[]>>

export interface SpanPlan {
  readonly name: string
  readonly fromNs: bigint
  readonly toNs: bigint
  readonly attributes: Attributes
  readonly events: readonly TimelineEvent[]
  /** The error message, or null on success. */
  readonly error: string | null
  readonly children: readonly SpanPlan[]
}

/** Attaches each event to the last child span that covers its time, or else to the parent. Drops events outside the parent. */
export function withEvents(parent: SpanPlan, events: readonly TimelineEvent[]): SpanPlan {
  const own: TimelineEvent[] = []
  const byChild = new Map<SpanPlan, TimelineEvent[]>(parent.children.map((child) => [child, []]))
  for (const event of events) {
    const at = BigInt(event.atNs)
    if (at < parent.fromNs || at > parent.toNs) continue
    const child = parent.children.findLast((each) => at >= each.fromNs && at <= each.toNs)
    const list = child === undefined ? own : byChild.get(child)
    list?.push(event)
  }
  const children = parent.children.map((child) => ({ ...child, events: byChild.get(child) ?? [] }))
  return { ...parent, events: own, children }
}

export function drillAttributes({ drill, runbook, world }: Journal): Attributes {
  return { 'firedrill.drill': drill, 'firedrill.runbook': runbook, 'firedrill.world': world }
}
