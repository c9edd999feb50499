// The interface of a metric, and the views of a journal that metrics share.
import type { Journal } from '#protocol/journal.ts'
import { type Measurement, type Unit, unknown } from './measurement.ts'

/** The region that commits a client's write, and the round trips that it needs to its nearest majority. */
export interface WritePath {
  readonly coordinator: 'nearest' | 'leader'
  readonly 'quorum-rounds': number
}

export type Measure = (journal: Journal, writePath?: WritePath) => Measurement

export interface Metric {
  readonly title: string
  readonly unit: Unit
  /** Whether variants can be ranked and gated by it: it is a time or a rate, and less is better. */
  readonly isTestable: boolean
  readonly measure: Measure
}

export const testable = (title: string, unit: Unit, measure: Measure): Metric => ({
  title,
  unit,
  measure,
  isTestable: true,
})
export const descriptive = (title: string, unit: Unit, measure: Measure): Metric => ({
  title,
  unit,
  measure,
  isTestable: false,
})

/** For a metric that depends on the length of the fault. */
export function ifFaultLasted(measure: Measure): Measure {
  return (journal) => {
    const isHealed = journal.steps.some(({ kind, failed }) => kind === 'heal' && failed === null)
    if (journal.interruption !== null && !isHealed) return unknown(journal.interruption)
    const endedEarly = journal.faults.some(({ endedNs, expired }) => endedNs !== null && expired !== true)
    return endedEarly ? unknown('the fault ended prematurely') : measure(journal)
  }
}
