// The one sentence that is read from across the room: pure.
import { entriesOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { inWords } from '#runtime/in-words.ts'
import type { DashboardState, RegionState } from './model/state.ts'

type Seen = Omit<DashboardState, 'headline'>
type Headline = DashboardState['headline']

/** Lag below this is what goes on all the time. */
const smallLagBytes = 1_048_576

export function headlineOf(state: Seen): Headline {
  if (state.unreachable !== null) return { tone: 'trouble', text: 'The WAN does not answer', detail: state.unreachable }
  const { epoch } = state
  if (epoch === null) return { tone: 'unknown', text: 'Nobody is primary', detail: 'no controller knows of an epoch' }
  const regions = entriesOf(state.regions)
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
  const text = primariesWords(state, primary)
  if (troubles.length > 0) return { tone: 'trouble', text, detail: troubles.join(' · ') }
  return { tone: 'calm', text, detail: `${servingWords(state)}, nothing is broken` }
}

const list = new Intl.ListFormat('en-GB')

function primariesWords({ dataSets, topology }: Seen, primary: Region | null): string {
  const named = Object.entries(dataSets)
  const all = named.length > 0 ? named : [['', { primary, home: topology.home }] as const]
  const regions = [...new Set(all.flatMap(([, each]) => each.primary?.toUpperCase() ?? []))].toSorted()
  if (regions.length === 0) return 'Nobody is primary'
  const where = regions.length === 1 ? `Region ${regions[0]} is primary` : `Regions ${list.format(regions)} are primary`
  const away = all.filter(([, each]) => each.primary !== null && each.primary !== each.home).map(([name]) => name)
  return away.length === 0 ? where : `${where}, ${`${list.format(away)} away from home`.trimStart()}`
}

function servingWords(state: Seen): string {
  const regions = entriesOf(state.regions)
  const dormant = regions.filter(([, { containers }]) => containers.some((each) => each.state === 'dormant'))
  if (dormant.length > 0) return `dormant: ${dormant.map(([region]) => region.toUpperCase()).join(', ')}`
  return regions.length === 1 ? 'it serves' : `all ${inWords(regions.length)} regions serve`
}

function troublesOf(state: Seen, primary: Region | null): readonly string[] {
  const faults = Object.values(state.faults).filter((each) => each.healedMs === null)
  const [first] = faults
  const broken =
    first === undefined
      ? []
      : [faults.length === 1 ? `${first.kind} of ${first.target}` : `${faults.length} faults are in force`]
  const app = primary === null ? undefined : state.regions[primary]?.app
  const writes = app?.writes === 'not-ready' ? [`no writes: ${app.why ?? 'not ready'}`] : []
  const regions = entriesOf(state.regions).flatMap(([region, each]) => regionTroubles(region, each, region === primary))
  const dataSets = Object.entries(state.dataSets).flatMap(([name, { takesWrites }], place) =>
    place === 0 || takesWrites ? [] : [`no writes of ${name}`],
  )
  return [...broken, ...writes, ...dataSets, ...regions, ...witnessTroubles(state.witness)]
}

function witnessTroubles(witness: Seen['witness']): readonly string[] {
  if (witness === null) return []
  const stopped = witness.containers.filter((each) => each.state !== 'running')
  const names = stopped.map(({ service }) => `${service}.${witness.name}`)
  if (stopped.length > 0) return [`witness ${witness.name.toUpperCase()}: ${names.join(', ')} ${stopped[0]?.state}`]
  return witness.controller.etcd === 'unreachable' ? [`witness ${witness.name.toUpperCase()} is without etcd`] : []
}

function regionTroubles(
  region: Region,
  { containers, postgres, controller, fenced }: RegionState,
  isPrimary: boolean,
): readonly string[] {
  const name = region.toUpperCase()
  const stopped = containers.filter(({ state }) => state !== 'running' && state !== 'dormant')
  if (containers.length > 0 && containers.every(({ state }) => state !== 'running')) return [`region ${name} is dark`]
  const lag = postgres.lagBytes ?? 0
  return [
    ...(fenced ? [`${name} is fenced off`] : []),
    ...(stopped.length > 0
      ? [`${stopped.map((each) => `${each.service}.${region}`).join(', ')} ${stopped[0]?.state ?? 'down'}`]
      : []),
    ...(controller.etcd === 'unreachable' ? [`${name} is without etcd`] : []),
    ...(!isPrimary && postgres.answers && postgres.following === null ? [`${name} follows nobody`] : []),
    ...(lag > smallLagBytes ? [`${name} lags ${(lag / 1_048_576).toFixed(1)} MiB`] : []),
  ]
}
