// Builds the dashboard's one-line status summary.
import { siteEntries } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { spellNumber } from '#runtime/spell-number.ts'
import type { DashboardState, RegionState } from './model/state.ts'

type HeadlineInput = Omit<DashboardState, 'headline'>
type Headline = DashboardState['headline']

/** Lag below this is normal and is not reported. */
const smallLagBytes = 1_048_576

export function headlineOf(state: HeadlineInput): Headline {
  if (state.unreachable !== null)
    return { tone: 'trouble', text: 'The WAN is not responding', detail: state.unreachable }
  const { epoch } = state
  if (epoch === null) return { tone: 'unknown', text: 'No region is primary', detail: 'no controller reports an epoch' }
  const regions = siteEntries(state.regions)
  const moving = regions.find(([, { controller }]) => controller.busy !== null)
  if (moving !== undefined || epoch.state !== 'active') {
    const [region, { controller }] = moving ?? [null, { controller: null }]
    const move = controller?.busy ?? 'move'
    const detail =
      region === null
        ? `epoch ${epoch.number} is claimed`
        : `by controller ${region.toUpperCase()}, epoch ${epoch.number}`
    return { tone: 'moving', text: `A ${move} is under way`, detail }
  }
  const primary = epoch.primary
  const troubles = troublesOf(state, primary)
  const text = describePrimaries(state, primary)
  if (troubles.length > 0) return { tone: 'trouble', text, detail: troubles.join(' · ') }
  return { tone: 'calm', text, detail: `${describeServing(state)}, nothing is broken` }
}

const list = new Intl.ListFormat('en-GB')

function describePrimaries({ dataSets, topology }: HeadlineInput, primary: Region | null): string {
  const named = Object.entries(dataSets)
  const all = named.length > 0 ? named : [['', { primary, home: topology.home }] as const]
  const regions = [...new Set(all.flatMap(([, each]) => each.primary?.toUpperCase() ?? []))].toSorted()
  if (regions.length === 0) return 'No region is primary'
  const where = regions.length === 1 ? `Region ${regions[0]} is primary` : `Regions ${list.format(regions)} are primary`
  const away = all.filter(([, each]) => each.primary !== null && each.primary !== each.home).map(([name]) => name)
  return away.length === 0 ? where : `${where}, ${`${list.format(away)} away from home`.trimStart()}`
}

function describeServing(state: HeadlineInput): string {
  const regions = siteEntries(state.regions)
  const dormant = regions.filter(([, { containers }]) => containers.some((each) => each.state === 'dormant'))
  if (dormant.length > 0) return `dormant: ${dormant.map(([region]) => region.toUpperCase()).join(', ')}`
  return regions.length === 1 ? 'the region is serving' : `all ${spellNumber(regions.length)} regions are serving`
}

function troublesOf(state: HeadlineInput, primary: Region | null): readonly string[] {
  const faults = Object.values(state.faults).filter((each) => each.healedMs === null)
  const [first] = faults
  const broken =
    first === undefined
      ? []
      : [faults.length === 1 ? `${first.kind} of ${first.target}` : `${faults.length} faults are active`]
  const app = primary === null ? undefined : state.regions[primary]?.app
  const writes = app?.writes === 'not-ready' ? [`no writes: ${app.why ?? 'not ready'}`] : []
  const regions = siteEntries(state.regions).flatMap(([region, each]) =>
    regionTroubles(region, each, region === primary),
  )
  const dataSets = Object.entries(state.dataSets).flatMap(([name, { takesWrites }], place) =>
    place === 0 || takesWrites ? [] : [`no writes of ${name}`],
  )
  return [...broken, ...writes, ...dataSets, ...regions, ...witnessTroubles(state.witness)]
}

function witnessTroubles(witness: HeadlineInput['witness']): readonly string[] {
  if (witness === null) return []
  const stopped = witness.containers.filter((each) => each.state !== 'running')
  const names = stopped.map(({ service }) => `${service}.${witness.name}`)
  if (stopped.length > 0) return [`witness ${witness.name.toUpperCase()}: ${names.join(', ')} ${stopped[0]?.state}`]
  return witness.controller.etcd === 'unreachable' ? [`witness ${witness.name.toUpperCase()} cannot reach etcd`] : []
}

function regionTroubles(
  region: Region,
  { containers, postgres, controller, fenced }: RegionState,
  isPrimary: boolean,
): readonly string[] {
  const name = region.toUpperCase()
  const stopped = containers.filter(({ state }) => state !== 'running' && state !== 'dormant')
  if (containers.length > 0 && containers.every(({ state }) => state !== 'running')) return [`region ${name} is down`]
  const lag = postgres.lagBytes ?? 0
  return [
    ...(fenced ? [`${name} is fenced off`] : []),
    ...(stopped.length > 0
      ? [`${stopped.map((each) => `${each.service}.${region}`).join(', ')} ${stopped[0]?.state ?? 'down'}`]
      : []),
    ...(controller.etcd === 'unreachable' ? [`${name} cannot reach etcd`] : []),
    ...(!isPrimary && postgres.answers && postgres.following === null ? [`${name} is not replicating`] : []),
    ...(lag > smallLagBytes ? [`${name} lags ${(lag / 1_048_576).toFixed(1)} MiB`] : []),
  ]
}
