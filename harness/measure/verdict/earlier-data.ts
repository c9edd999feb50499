// Judges the data from before the load, which the marker keys represent.
import type { Check } from '#protocol/journal.ts'
import { allLeaves } from '#protocol/runbook-steps.ts'
import type { History } from '../history/history.ts'

export function checkEarlierData({ record, lostMarkers, lost, acks }: History): readonly Check[] {
  const result = (status: Check['status'], reason: string): readonly Check[] => [
    { name: 'earlier data survives', kind: 'safety', status, reason },
  ]
  const isFirstLost = acks.length > 0 && lost?.[0] === acks[0]
  if (record.markers === undefined && !isFirstLost) return []
  const count = record.markers?.filter(({ outcome }) => outcome === 'ok').length ?? 0
  if (count === 0) return result('unknown', 'no marker key was acked before the load')
  if (record.finalReads.primary === null) return result('unknown', 'the marker keys could not be read')
  if (lostMarkers.length === 0) return result('pass', `all ${count} marker keys from before the load were found`)
  const reason = `earlier data was lost: ${lostMarkers.length} of ${count} marker keys from before the load are gone`
  const accepting = allLeaves(record.runbook).flatMap(({ at, step }) => (step.action?.['accept-data-loss'] ? at : []))
  if (record.steps.some(({ at, action, failed }) => accepting.includes(at) && action !== null && failed === null))
    return result('pass', `${reason}, which an operator accepted`)
  return result('fail', `${reason}. If replication lags by design, make the first hold longer than the lag`)
}
