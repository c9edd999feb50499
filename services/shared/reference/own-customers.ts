// Customer names for the synthetic orders that firedrill places.
import type { Area } from '#schema/topology/sites.ts'

/** The customer of the test orders with which `up` verifies that a world accepts writes. */
export const readinessCustomer = 'readiness'

const customersPerArea = 100

/** The customer of an area's operation number `seq`. */
export function loadCustomer(area: Area, seq: number): string {
  return `${area}-${seq % customersPerArea}`
}
