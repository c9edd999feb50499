// Reduces the RTO and the RPO to one number each. A bound or an unknown value is never shown as a plain number.
import type { Journal } from '#schema/journal/journal.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import {
  formatMetric,
  formatRestored,
  formatRpo,
  howToMeasureLoss,
  storeLosses,
  unknownReason,
} from '../format/format-metrics.ts'
import { conflictCaveat } from './consistency.ts'
import { describeRequest, describeWorstIncident } from './incidents.ts'

export interface Headline {
  readonly value: string
  /** The uncertainty and scope of the value, or the reason why there is none. */
  readonly detail: string
}

export function rtoHeadline(journal: Journal): Headline {
  const { restoredMs, restoredRange, ongoingOutageMs } = journal.rto
  const { text, why } = formatRestored(journal, 'rto', journal.rto, true)
  const isMeasured = ongoingOutageMs === null && restoredRange?.highMs !== null
  const value = isMeasured ? formatMetric(journal, 'rto.restoredMs', restoredMs, formatMs).text : text
  const worst = journal.incidents.find(({ id }) => id === journal.rto.incident)
  const details = [value === text ? why : `range ${text}`, describeRequest(worst), describeWorstIncident(journal)]
  return { value, detail: details.filter(Boolean).join('; ') }
}

/** Counts the lost writes of the store that lost the most. */
export function rpoHeadline(journal: Journal): Headline {
  if (journal.stack.isAvailabilityOnly) return { value: 'not measured', detail: howToMeasureLoss }
  const losses = storeLosses(journal).map(({ name, lostCount }) => ({ path: `rpo.${name}.lostCount`, lostCount }))
  const most = Math.max(0, ...losses.map(({ path, lostCount }) => lostCount ?? journal.atLeast[path] ?? 0))
  const count = `${formatCount(most, 'write')} lost`
  const bound = journal.rpoIsLowerBound ? ' (a lower bound: the page cache survives power-loss)' : ''
  const detail = `${formatRpo(journal)}${conflictCaveat(journal)}${bound}`
  const unread = losses.find(({ lostCount }) => lostCount === null)
  if (unread !== undefined) {
    const reason = unknownReason(journal, unread.path) ?? 'not measured'
    return { value: most > 0 ? `at least ${count}` : 'unknown', detail: `${detail}; ${reason}` }
  }
  return { value: losses.some(({ path }) => journal.unverified?.[path]) ? `${count} (unverified)` : count, detail }
}

/** Names the case and the data set that the metrics describe, if the drill has several; such as ` (silent)`. */
export function scopeOf({ case: name, dataSet, dataSets }: Journal): string {
  const parts = [name, dataSets && dataSet].filter((part) => part !== undefined)
  return parts.length === 0 ? '' : ` (${parts.join(', ')})`
}
