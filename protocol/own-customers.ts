// The names under which firedrill itself orders.
import type { Area } from './sites.ts'

/** Whose orders are no data of anybody's: `up` places them to see that a world takes writes. */
export const readinessCustomer = 'readiness'

const customersOfAnArea = 100

/** Who places the load's order number `seq` of an area. */
export function loadCustomer(area: Area, seq: number): string {
  return `${area}-${seq % customersOfAnArea}`
}

export function isOwnCustomer(areas: readonly Area[], customer: string): boolean {
  const ofLoad = areas.flatMap((area) => Array.from({ length: customersOfAnArea }, (_, seq) => loadCustomer(area, seq)))
  return [readinessCustomer, ...ofLoad].includes(customer)
}
