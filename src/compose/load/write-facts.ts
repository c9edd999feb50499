// Derives what a drill needs to know about the write of an HTTP workload. Pure.
import type { DriverSettings } from '#schema/load/driver.ts'
import { type HttpTemplate, splitUrl } from '#schema/load/http-template.ts'
import type { ComposeTopology } from '../topology.ts'

/** Whether a further change follows the request that first stores the key. */
function isSplit(write: readonly HttpTemplate[]): boolean {
  const changes = write.filter((step) => step.method !== 'GET')
  const first = changes.findIndex((step) => JSON.stringify(step).includes('{key}'))
  return first !== -1 && first < changes.length - 1
}

export function describeWrite(
  drivers: readonly DriverSettings[],
): Pick<ComposeTopology, 'writeHosts' | 'hasSplitWrite'> {
  const requests = drivers.flatMap((driver) => (driver.kind === 'http' ? driver.write : []))
  const hosts = new Set(requests.map(({ url }) => new URL(splitUrl(url)[0]).hostname))
  if (hosts.size === 0) return {}
  const hasSplitWrite = drivers.some((driver) => driver.kind === 'http' && isSplit(driver.write))
  return hasSplitWrite ? { writeHosts: [...hosts], hasSplitWrite } : { writeHosts: [...hosts] }
}
