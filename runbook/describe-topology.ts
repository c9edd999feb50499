// Summarizes a topology in one line, for plans and reports.
import type { Placement } from '#protocol/placement.ts'
import { standardLayout } from '#protocol/layout.ts'
import type { Links } from '#protocol/links.ts'
import { type SteeringName, steeringModes } from '#protocol/steering.ts'
import { formatSettingValue } from '#world/topology-difference.ts'
import { formatMs } from './objectives.ts'

/** Omits settings that have no effect, unused features, and the default sites. */
function isRelevant(name: string, value: unknown, topology: Readonly<Record<string, unknown>>): boolean {
  if (name === 'max-loss' || name === 'accept-data-loss') return topology['commit'] === 'async'
  if (name === 'dns-ttl') return steeringModes[topology['steering'] as SteeringName].usesDns
  if (name === 'backups' || name === 'attachments') return value === true
  if (name === 'failover-region') return value !== 'most-wal'
  if (name === 'stream-ahead') return value === false
  if (['more-data-sets', 'links', 'replicas', 'stores'].includes(name)) return Object.keys(value as object).length > 0
  if (name === 'regions' || name === 'areas')
    return formatSettingValue(value) !== formatSettingValue(standardLayout[name])
  return value !== null
}

/** @param topology from a parsed runbook or a journal */
export function describeTopology(topology: Readonly<Record<string, unknown>>): string {
  return Object.entries(topology)
    .filter(([name, value]) => isRelevant(name, value, topology))
    .map(([name, value]) => {
      if (name === 'links')
        return `links ${Object.entries(value as Links)
          .map(([link, ms]) => `${link} ${formatMs(ms)}`)
          .join(', ')}`
      if (name === 'replicas' || name === 'stores')
        return Object.entries(value as Placement)
          .map(([component, regions = []]) => `${component} in ${regions.join(',') || 'no region'}`)
          .join('; ')
      if (typeof value !== 'number') return `${name} ${formatSettingValue(value)}`
      return `${name} ${name === 'disk' ? `${value / 2 ** 20} MiB` : formatMs(value)}`
    })
    .join('; ')
}
