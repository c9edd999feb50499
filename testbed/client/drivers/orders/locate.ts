// Finds the service's address, through either the area's load balancer or DNS.
import { lookup } from 'node:dns/promises'
import { type DataSet, portsOf } from '#protocol/reference/data-set.ts'
import { dnsNamesOf } from '#protocol/dns.ts'
import { type Area, ports } from '#protocol/sites.ts'
import type { SteeringName } from '#protocol/steering.ts'
import { createNameCache } from './resolve.ts'

/** Returns `http://host:port` for one operation. Rejects if name resolution fails. */
export type Locator = (kind: 'write' | 'read') => Promise<string>

const locators: Readonly<Record<SteeringName, (area: Area, dataSet: DataSet) => Locator | Promise<Locator>>> = {
  glb: (area, dataSet) => () => Promise.resolve(`http://glb.${area}:${portsOf(dataSet).glb}`),

  async dns(area, dataSet) {
    const names = dnsNamesOf(dataSet.name)
    const resolver = await lookup(`resolver.${area}`, { family: 4 })
    const resolve = createNameCache(`${resolver.address}:${ports.dns}`)
    return async (kind) => {
      const address = await resolve(kind === 'write' ? names.writes : names.reads)
      return `http://${address}:${portsOf(dataSet).app}`
    }
  },
}

export async function createLocator(steering: SteeringName, area: Area, dataSet: DataSet): Promise<Locator> {
  return await locators[steering](area, dataSet)
}
