// Formats the status of the reference stack for the dashboard.
import type { StatusContext } from '#harness/plugin.ts'
import { formatBytes } from '#protocol/values.ts'
import type { Fact, RegionState, StackState } from '#protocol/stack-state.ts'
import { modeOf } from '#protocol/steering/settings.ts'
import { mapSites, valueForSite } from '#protocol/layout.ts'
import { describeRecoveryLevel } from '#services/shared/reference/patterns/patterns.ts'
import type { RecoveryPoint, RecoveryWindow } from '#services/shared/reference/recovery.ts'
import type { Region } from '#protocol/sites.ts'
import { isOpenGap } from '../control/recovery-windows.ts'
import { headlineOf } from './headline.ts'
import { type Observations, type RegionStatus, worldStatus, type WorldStatus } from './status.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'
import { probeWorld } from './probes.ts'
import { readDetails } from './details.ts'

export async function readReferenceState(world: ReferenceWorld, context: StatusContext): Promise<StackState> {
  const [probed, details] = await Promise.all([probeWorld(world, context), context.withDetails && readDetails(world)])
  const state = referenceState({ ...context, ...probed, topology: world.topology })
  return details === undefined ? state : { ...state, details }
}

export function referenceState(observed: Observations): StackState {
  const { pattern, commit, home, steering, regions } = observed.topology
  const status = worldStatus(observed)
  const fence = observed.fence?.broken == null ? 'works' : `broken (${observed.fence.broken})`
  const hasLostDisk = Object.values(status.regions).some(({ postgres }) => postgres.state === 'disk lost')
  return {
    label: `${pattern} · commit ${commit} · home ${home}`,
    summary: `fence device: ${fence} · steering by ${modeOf(steering)} · ${pattern}, ${describeRecoveryLevel(observed.topology)}`,
    headline: headlineOf(status),
    epoch: status.epoch?.number ?? null,
    regions: mapSites(regions, (region) => regionState(status, region)),
    dataSets: status.dataSets,
    mapNote: witnessLine(status),
    mayLoseData: commit === 'async' || hasLostDisk,
  }
}

function regionState(status: WorldStatus, region: Region): RegionState {
  const each = valueForSite(status.regions, region)
  const { role, containers, fenced, controller } = each
  // Postgres and app status cover only the first data set, so they would be misleading if there are several.
  const labels =
    Object.keys(status.dataSets).length > 0
      ? { caption: '', lines: dataSetLines(status, region) }
      : { caption: epochLabel(status, region, each), lines: [postgresLabel(each), appLabel(each)] }
  const warning = controller.suspects.length === 0 ? {} : { warning: `suspects ${controller.suspects.join('; ')}` }
  return { role, containers, fenced, facts: factsOf(each), ...labels, ...warning }
}

/** Returns the data sets for which the region is primary. Always empty in a world with a single data set. */
function primaryFor({ dataSets }: WorldStatus, region: string): readonly string[] {
  return Object.entries(dataSets).flatMap(([name, { primary }]) => (primary === region ? [name] : []))
}

/** Returns two label lines: the data sets for which the region is primary, and whether they accept writes. */
function dataSetLines(state: WorldStatus, region: string): readonly [string, string] {
  const own = primaryFor(state, region)
  if (own.length === 0) return ['standby only', '']
  const writing = own.filter((name) => state.dataSets[name]?.takesWrites).length
  return [
    own.length === 1 ? `of ${own[0]}` : `of ${own.length} data sets`,
    writing === own.length ? 'accepts writes' : writing === 0 ? 'accepts no writes' : 'accepts some writes',
  ]
}

function epochLabel(state: WorldStatus, region: string, each: RegionStatus): string {
  const isLeader = state.epoch?.holder === region
  if (each.controller.busy !== null) return `${each.controller.busy}…`
  if (state.epoch?.primary === region) return `epoch ${state.epoch.number}${isLeader ? ', leader' : ''}`
  if (isLeader) return 'epoch leader'
  return region === state.topology.home && each.role !== 'primary' ? 'home' : ''
}

function postgresLabel(each: RegionStatus): string {
  const { answers, state, lagBytes } = each.postgres
  if (isCold(each)) return 'backups only'
  if (!answers) return 'Postgres unreachable'
  if (state !== 'standby' || lagBytes === null) return `Postgres ${state}`
  return lagBytes < 16_384 ? 'Postgres in sync' : `Postgres lags ${formatBytes(lagBytes)}`
}

function appLabel(each: RegionStatus): string {
  const { writes, reads, permit } = each.app
  if (each.containers.some(({ state }) => state === 'dormant')) return 'app is dormant'
  if (reads === 'unknown') return 'app unreachable'
  const readLabels = { ready: 'reads', stale: 'stale reads', 'not-ready': 'serves nothing' }
  const does = writes === 'ready' ? 'writes, reads' : readLabels[reads]
  return `${does} · ${permit === 'valid' ? 'permit' : 'no permit'}`
}

/** The witness is described below the map instead of on it, because it serves no clients. */
function witnessLine({ witness, epoch }: WorldStatus): string | null {
  if (witness === null) return null
  const { name, containers, controller } = witness
  const dead = containers.filter((each) => each.state !== 'running').map((each) => each.service)
  const doing = controller.busy ?? (epoch?.holder === name ? 'epoch leader' : `etcd ${controller.etcd}`)
  const text = dead.length > 0 ? `${dead.join(' and ')} down` : controller.answers ? doing : 'not responding'
  return `Witness ${name} votes and holds no data: ${text}.`
}

/** Whether the region's Postgres is dormant, so that the region stores only backups. */
function isCold({ containers }: RegionStatus): boolean {
  return containers.some(({ service, state }) => service === 'postgres' && state === 'dormant')
}

function windowFacts(window: RecoveryWindow | null): readonly Fact[] {
  if (window === null) return [['restorable', 'unknown', true]]
  const time = ({ commitMs, lsn }: RecoveryPoint): string =>
    commitMs === null ? lsn : `${new Date(commitMs).toISOString().slice(11, 19)}Z`
  const ranges = window.ranges.map(({ from, to }) => `${time(from)} to ${time(to)}`)
  return [
    ['restorable', ranges.join(', ') || 'nothing', ranges.length === 0],
    ['archive gaps', String(window.gaps.length), window.gaps.some((gap) => isOpenGap(window, gap))],
  ]
}

function factsOf(each: RegionStatus): readonly Fact[] {
  const { controller, postgres, app, objectsBehindMs } = each
  const stopped = each.containers.filter((container) => container.state !== 'running')
  const lagFact = (name: string, ms: number | null): Fact => [
    name,
    ms === null ? '–' : `${Math.round(ms)} ms`,
    (ms ?? 0) > 3000,
  ]
  const walLag = postgres.lagBytes === null ? 'unknown' : formatBytes(postgres.lagBytes)
  const isDormant = stopped.some((container) => container.state === 'dormant')
  return [
    [
      'controller',
      controller.answers ? (controller.busy ?? (controller.holdsEpoch ? 'leader' : 'follower')) : 'not responding',
      !controller.answers,
    ],
    ['etcd', controller.etcd, controller.etcd === 'unreachable'],
    isCold(each)
      ? ['Postgres', 'dormant', false]
      : ['Postgres', postgres.state, !postgres.answers || ['incomplete', 'disk lost'].includes(postgres.state)],
    [
      'follows',
      postgres.following === null ? (each.role === 'primary' ? 'none (primary)' : 'none') : postgres.following,
      each.role !== 'primary' && postgres.following === null && !isCold(each),
    ],
    ['WAL lag', each.role === 'primary' ? '–' : walLag, (postgres.lagBytes ?? 0) > 1_048_576],
    ['promised', postgres.promised === null ? 'unknown' : `epoch ${postgres.promised}`, false],
    [
      'app',
      isDormant
        ? 'dormant'
        : `${app.reads === 'ready' ? 'reads' : `reads ${app.reads}`}${app.writes === 'ready' ? ', writes' : ''}`,
      !isDormant && (app.reads === 'unknown' || app.reads === 'not-ready'),
    ],
    ['permit', app.permit, app.permit === 'none'],
    lagFact('events behind', each.relayBehindMs),
    ...(objectsBehindMs === undefined ? [] : [lagFact('objects behind', objectsBehindMs)]),
    ...(each.window === undefined ? [] : windowFacts(each.window)),
    [
      'containers',
      stopped.length === 0
        ? `${each.containers.length} running`
        : stopped.map((container) => `${container.service} ${container.state}`).join(', '),
      stopped.some((container) => container.state !== 'dormant'),
    ],
  ]
}
