// Builds the dashboard's one-line status summary.
import type { Region } from '#schema/topology/sites.ts'
import type { StackState } from '#schema/world/stack-state.ts'
import { formatList } from '#schema/values.ts'
import {
  isDormant,
  isFenced,
  lagBytesOf,
  postgresState,
  smallLagBytes,
  upstreamOf,
  type WorldStatus,
} from './status.ts'

export function headlineOf(state: WorldStatus): StackState['headline'] {
  const { epoch } = state
  if (epoch === null) return { tone: 'unknown', text: 'No region is primary', detail: 'no controller reports an epoch' }
  for (const region of state.topology.regions) {
    const move = state.controllers[region]?.move
    if (move)
      return {
        tone: 'moving',
        text: `A ${move.kind} is under way`,
        detail: `by controller ${region}, epoch ${epoch.epoch}`,
      }
  }
  if (epoch.state !== 'active')
    return { tone: 'moving', text: 'A move is under way', detail: `epoch ${epoch.epoch} is claimed` }
  const primary = epoch.primary
  const troubles = troublesOf(state, primary)
  const text = describePrimaries(state, primary)
  if (troubles.length > 0) return { tone: 'trouble', text, detail: troubles.join(' · ') }
  return { tone: 'calm', text, detail: `${describeServing(state)}, nothing is broken` }
}

function describePrimaries({ dataSets, topology }: WorldStatus, primary: Region | null): string {
  const named = Object.entries(dataSets)
  const all = named.length > 0 ? named : [['', { primary, home: topology.home }] as const]
  const regions = [...new Set(all.flatMap(([, dataSet]) => dataSet.primary ?? []))].toSorted()
  if (regions.length === 0) return 'No region is primary'
  const where = regions.length === 1 ? `Region ${regions[0]} is primary` : `Regions ${formatList(regions)} are primary`
  const away = all
    .filter(([, dataSet]) => dataSet.primary !== null && dataSet.primary !== dataSet.home)
    .map(([name]) => name)
  return away.length === 0 ? where : `${where}, ${`${formatList(away)} away from home`.trimStart()}`
}

function describeServing({ topology: { regions }, containersIn }: WorldStatus): string {
  const dormant = regions.filter((region) => containersIn(region).some(isDormant))
  if (dormant.length > 0) return `dormant: ${dormant.join(', ')}`
  return regions.length === 1 ? 'the region is serving' : `all ${regions.length} regions are serving`
}

function troublesOf(state: WorldStatus, primary: Region | null): readonly string[] {
  const troubles: string[] = []
  const app = primary === null ? null : state.apps[primary]
  if (app && app.writes.status !== 200) troubles.push(`no writes: ${app.writes.reason}`)
  for (const [name, { takesWrites }] of Object.entries(state.dataSets).slice(1))
    if (!takesWrites) troubles.push(`no writes of ${name}`)
  const regions = state.topology.regions.flatMap((region) => regionTroubles(state, region, region === primary))
  return [...troubles, ...regions, ...witnessTroubles(state)]
}

/** Example: `etcd.b, gate.b exited`. */
function describeStopped({ containersIn }: WorldStatus, site: Region): string | null {
  const stopped = containersIn(site).filter(({ state }) => state !== 'running' && state !== 'dormant')
  return stopped[0] ? `${stopped.map(({ service }) => `${service}.${site}`).join(', ')} ${stopped[0].state}` : null
}

function witnessTroubles(state: WorldStatus): readonly string[] {
  const { witness } = state.topology
  if (witness === null) return []
  const stopped = describeStopped(state, witness)
  if (stopped !== null) return [`witness ${witness}: ${stopped}`]
  return state.controllers[witness]?.etcd.reachable === false ? [`witness ${witness} cannot reach etcd`] : []
}

function regionTroubles(status: WorldStatus, region: Region, isPrimary: boolean): readonly string[] {
  const containers = status.containersIn(region)
  if (containers.length > 0 && containers.every(({ state }) => state !== 'running')) return [`region ${region} is down`]
  const troubles = isFenced(status, region) ? [`${region} is fenced off`] : []
  const stopped = describeStopped(status, region)
  if (stopped !== null) troubles.push(stopped)
  if (status.controllers[region]?.etcd.reachable === false) troubles.push(`${region} cannot reach etcd`)
  const unfollowing = postgresState(status, region) === 'primary' ? 'also claims to be primary' : 'is not replicating'
  if (!isPrimary && status.agents[region] && upstreamOf(status, region) === null)
    troubles.push(`${region} ${unfollowing}`)
  const lag = lagBytesOf(status, region) ?? 0
  if (lag > smallLagBytes) troubles.push(`${region} lags ${(lag / 1_048_576).toFixed(1)} MiB`)
  return troubles
}
