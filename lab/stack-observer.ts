// A stack's optional additions to the dashboard, the Prometheus metrics and the traces.
import type { RunningWorld } from '#world/running-world.ts'
import type { Target } from '#protocol/service.ts'

/** A listener that serves GET /metrics. */
export interface MetricSource extends Target {
  readonly dataSet: string
  readonly port: number
  /** Defaults to /metrics. */
  readonly path?: string
}

export interface StackObserver {
  /** In addition to the WAN and the load clients. */
  readonly metricSources?: (world: RunningWorld) => readonly MetricSource[]
}
