// Decides whether there is evidence that a part of an app's state has reached the container that took over.
import type { StateItem } from '#schema/record/app-state.ts'
import { maxDataAgeMs } from '#schema/topology/second-region.ts'
import type { Drill } from '../measure.ts'
import { isCarried, lostFilesOf } from './state.ts'

export function isVerified(item: StateItem, { context: { record, lostMarkers }, stores }: Drill): boolean {
  if (item.isDatabase) return (Object.values(stores)[0]?.lostCount ?? null) !== null && lostMarkers.length === 0
  const plan = record.runbook.topology.secondRegion
  // A generated region promotes only a replica that has received a test write.
  if (item.kind === 'store') return plan?.replicated.includes(item.service) === true && plan.pattern !== 'backup'
  if (!item.files?.arrived) return false
  if (plan === undefined) return lostFilesOf(item) === 0
  // Unless the plan copies the item, identical files only mean that both regions have written the same content.
  return isCarried(item, plan) && (item.files.oldestLostMs ?? 0) <= maxDataAgeMs(plan)
}
