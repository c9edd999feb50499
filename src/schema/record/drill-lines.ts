import type { Operation } from '../load/operation.ts'
import type { Sample } from './sample.ts'
import type { TimelineEvent } from './timeline.ts'

/** Appends records as they arrive, so that a killed drill leaves partial results. */
export interface DrillLines {
  timeline(event: TimelineEvent): void
  operations(batch: readonly Operation[]): void
  sample(sample: Sample): void
}
