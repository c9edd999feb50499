// Adds the named requests of an HTTP workload to its writes and reads.
import { hash } from 'node:crypto'
import { isNamedRequest } from '#schema/load/http-template.ts'
import type { LoadPlan } from '#schema/load/operation.ts'
import type { Area } from '#schema/topology/sites.ts'
import { availabilityCheck, type Driver, namedRequest } from '../drivers/driver.ts'
import type { Workload } from './workload.ts'

/** Sends the requests in turn, so that each one has samples throughout the load. */
export function createMix(keyed: Workload, requests: readonly string[], keyPrefix: string): Workload {
  return {
    ...keyed,
    generate(arrival, intendedNs) {
      const name = requests[arrival.seq % requests.length]!
      if (name === 'write' || name === 'read') return keyed.generate({ ...arrival, kind: name }, intendedNs)
      return namedRequest(name, `${keyPrefix}-${arrival.seq}`)
    },
  }
}

/** @param keyed generates the writes, and the reads of their keys */
export function workloadFor(
  { requests = [], isAvailabilityOnly }: Driver,
  keyed: Workload,
  { drill, reads }: Pick<LoadPlan, 'drill' | 'reads'>,
  area: Area,
): Workload {
  if (!requests.some(isNamedRequest)) return isAvailabilityOnly ? { generate: () => availabilityCheck } : keyed
  if (reads === 0 && !isAvailabilityOnly) return keyed
  // The final read would report a stored key that contains the drill's name as one that nobody wrote.
  const keyPrefix = `request-${hash('sha256', `${drill} ${area}`).slice(0, 10)}`
  return createMix(keyed, reads === 1 ? requests.filter(isNamedRequest) : requests, keyPrefix)
}
