// A stack's optional additions to the dashboard, the Prometheus metrics and the traces.
import type { Journal } from '#protocol/journal.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import type { StackMonitor, WorldObservations } from './dashboard/observed.ts'
import type { SpanPlan } from './telemetry/span-plan.ts'

/** A listener that serves GET /metrics. */
export interface MetricSource extends Target {
  readonly dataSet: string
  readonly port: number
  /** Defaults to /metrics. */
  readonly path?: string
}

export interface StackObserver {
  /** Replaces the default monitor, which shows the members' roles. */
  readonly monitor?: (observed: WorldObservations) => StackMonitor
  /** Suggestions for the fault form, in addition to the regions, links and containers. */
  readonly faultTargets?: readonly string[]
  /** In addition to the WAN and the load clients. */
  readonly metricSources?: (world: RunningWorld) => readonly MetricSource[]
  /** Replaces the default traces of failovers. The events are sorted by time. */
  readonly failoverSpans?: (journal: Journal, events: readonly TimelineEvent[]) => readonly SpanPlan[]
}
