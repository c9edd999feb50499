// How operations find the other side: by the area's point of presence, or by what the area's resolver says.
import { lookup } from 'node:dns/promises'
import { type DataSet, portsOf } from '#protocol/data-set.ts'
import { dnsNamesOf } from '#protocol/dns.ts'
import { type Area, ports } from '#protocol/sites.ts'
import type { SteeringName } from '#protocol/steering.ts'
import { createNameCache } from './resolve.ts'

/** `http://host:port` for one operation. Rejects if the name cannot be resolved: then nothing was sent. */
export type Locate = (kind: 'write' | 'read') => Promise<string>

const ways: Readonly<Record<SteeringName, (area: Area, dataSet: DataSet) => Locate | Promise<Locate>>> = {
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

export async function locateBy(steering: SteeringName, area: Area, dataSet: DataSet): Promise<Locate> {
  return await ways[steering](area, dataSet)
}
