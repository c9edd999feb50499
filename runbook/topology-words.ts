// A topology in one line, for plans and reports.
import type { Placement } from '#protocol/placement.ts'
import { standardLayout } from '#protocol/layout.ts'
import type { Links } from '#protocol/links.ts'
import { type SteeringName, steerings } from '#protocol/steering.ts'
import { valueWord } from '#world/topology-difference.ts'
import { formatMs } from './objectives.ts'

/** What the other settings leave without a meaning is not told, nor are the usual sites. */
function isTold(name: string, value: unknown, topology: Readonly<Record<string, unknown>>): boolean {
  if (name === 'max-loss' || name === 'accept-data-loss') return topology['commit'] === 'async'
  if (name === 'dns-ttl') return steerings[topology['steering'] as SteeringName].asksDns
  if (name === 'backups' || name === 'attachments') return value === true
  if (name === 'failover-region') return value !== 'most-wal'
  if (name === 'stream-ahead') return value === false
  if (['more-data-sets', 'links', 'replicas', 'stores'].includes(name)) return Object.keys(value as object).length > 0
  if (name === 'regions' || name === 'areas') return valueWord(value) !== valueWord(standardLayout[name])
  return value !== null
}

/** @param topology as a runbook or a journal has it, which may be older */
export function topologyWords(topology: Readonly<Record<string, unknown>>): string {
  return Object.entries(topology)
    .filter(([name, value]) => isTold(name, value, topology))
    .map(([name, value]) => {
      if (name === 'links')
        return `links ${Object.entries(value as Links)
          .map(([link, ms]) => `${link} ${formatMs(ms)}`)
          .join(', ')}`
      if (name === 'replicas' || name === 'stores')
        return Object.entries(value as Placement)
          .map(([what, regions = []]) => `${what} in ${regions.join(',') || 'no region'}`)
          .join('; ')
      if (typeof value !== 'number') return `${name} ${valueWord(value)}`
      return `${name} ${name === 'disk' ? `${value / 2 ** 20} MiB` : formatMs(value)}`
    })
    .join('; ')
}
