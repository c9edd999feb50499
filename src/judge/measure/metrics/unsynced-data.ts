// Decides whether a `power-loss` fault may understate the data loss, because it left unsynced data intact that a real
// power loss would destroy.
import type { FaultRecord } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { inFlightDuring } from '../history/in-flight.ts'
import type { MeasurementContext } from '../incidents/context.ts'
import { compareSurvivorReads } from './loss.ts'

/** Whether the other regions acked writes during the fault, and already had every write that the final read found. */
function didSurvivorsSuffice(context: MeasurementContext, { id, lastNs, endedNs, healBeganNs }: FaultRecord): boolean {
  const fromMs = sinceMs(context.record.originNs, lastNs)
  const toMs = sinceMs(context.record.originNs, endedNs ?? healBeganNs ?? lastNs)
  const acks = inFlightDuring(context.acks, { fromMs, toMs })
  if (!acks.some(({ sentMs, doneMs }) => sentMs > fromMs && doneMs < toMs)) return false
  return compareSurvivorReads(context).some(
    ({ faults, checked, missing, missingAtEnd }) => faults.includes(id) && checked > 0 && missing === missingAtEnd,
  )
}

export function faultsKeepingUnsyncedData(context: MeasurementContext): readonly FaultRecord[] {
  if (context.stack.isAvailabilityOnly) return []
  const { runbook, steps } = context.record
  // Unsynced data does not matter in a region whose data is replaced by a snapshot.
  if (runbook.topology.rebuildsFormerPrimary && steps.some(({ action }) => action === 'failover')) return []
  return context.record.faults
    .filter(({ cutsPower, offDisks, permanent }) => cutsPower && offDisks?.length !== 0 && !permanent)
    .filter((fault) => !didSurvivorsSuffice(context, fault))
}
