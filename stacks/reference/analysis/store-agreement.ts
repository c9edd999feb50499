// Evaluates the comparison of the stores across regions.
import type { Check } from '#protocol/journal.ts'
import { regionsWith, storesIn } from '#services/shared/reference/hosts.ts'
import { storeNames, stores } from '#services/shared/reference/stores.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { DrillRecord } from '#harness/plugin.ts'
import { agreementIn, type StoreAgreement } from './evidence.ts'

function agreementOf(
  layout: ReferenceTopology,
  { store, differing, unread, regions: compared }: StoreAgreement,
): Check['status'] {
  if (differing > 0 && unread === null) return 'fail'
  return unread !== null || compared.length < regionsWith(layout, store).length ? 'unknown' : 'pass'
}

/**
 * Checks that the stores of all regions have the same rows. Skipped if an interruption prevented the comparison.
 * @param gone IDs of writes that Postgres lost or discarded in a rewind. With `commit: async`, their events and
 * projections may still exist in any region.
 */
export function checkStoresAgree(
  topology: ReferenceTopology,
  record: DrillRecord,
  gone: ReadonlySet<string>,
): readonly Check[] {
  const name = 'stores of all regions agree'
  const agreement = agreementIn(record)
  if (agreement.length === 0 && record.interruption !== null) return []
  const isExplained = (each: StoreAgreement): boolean => {
    const { store, regions: compared, differing } = each
    const isPlausible = store !== 'postgres' && differing > 0 && differing <= gone.size * compared.length
    return isPlausible && each.orders.every((id) => gone.has(id))
  }
  const states = agreement.map((each) => agreementOf(topology, isExplained(each) ? { ...each, differing: 0 } : each))
  const absent = storesIn(topology, storeNames).filter((store) => agreement.every((each) => each.store !== store))
  if (absent.length > 0) states.push('unknown')
  const status = (['fail', 'unknown', 'pass'] as const).find((each) => states.includes(each)) ?? 'unknown'
  const details = agreement.map((each) => {
    const { store, regions: compared, rows, differing, differences, unread } = each
    if (unread !== null) return `${store}: not compared: ${unread}`
    const head = `${store} of ${compared.join(', ')}: ${rows} ${stores[store].compared}`
    if (differing === 0) return `${head} agree`
    if (isExplained(each)) return `${head}, ${differing} from orders that Postgres lost`
    return `${head}, ${differing} differ: ${differences.slice(0, 3).join('; ')}`
  })
  const reason = [...details, ...absent.map((store) => `${store}: not compared`)].join('; ')
  return [{ name, kind: 'safety', status, reason }]
}
