// The dashboard's probes of the reference stack.
import { z } from 'zod'
import type { DataSetState } from '#lab/dashboard/model/state.ts'
import { pollMs, type StackMonitor } from '#lab/dashboard/observed.ts'
import { probeTimeoutMs } from '#lab/dashboard/probes.ts'
import { electorateOf, type Layout } from '#protocol/layout.ts'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import { busReply } from '#services/shared/reference/bus.ts'
import type { ControllerStatus } from '#services/shared/reference/controller.ts'
import { builtInDataSet, type DataSet, dataSetsOf, homesOf, portsOf } from '#services/shared/reference/data-set.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { areasUsing } from '#services/shared/reference/users.ts'
import type { Area, Region, Site } from '#protocol/sites.ts'
import { fenceState, type FenceState } from '#protocol/wan.ts'
import { getFromSite } from '#world/site-http.ts'
import { currentEpoch } from '../control/conditions.ts'
import {
  asReference,
  type DataSetView,
  dataSetViews,
  ordersView,
  type ReferenceWorld,
} from '../control/data-set-view.ts'
import { objectReplicationLagMs } from '../control/object-stores.ts'
import { queryAgent, queryController } from '../control/query-status.ts'
import { readRecoveryWindows, type StoreWindow } from '../control/recovery-windows.ts'

interface AppObservation {
  readonly reads: { readonly status: number; readonly reason: string }
  readonly writes: { readonly status: number; readonly reason: string }
  readonly isPermitted: boolean
  readonly relayBehindMs: number | null
}

/** The latest response of each site; null if its probe failed. */
export interface ProbeResults {
  readonly controllers: Record<Region, ControllerStatus | null>
  readonly agents: Record<Region, AgentStatus | null>
  readonly apps: Record<Region, AppObservation | null>
  /** Attachment replication lag in ms. */
  readonly objects: Record<Region, number | null>
  windows: readonly StoreWindow[]
  dataSets: Readonly<Record<string, DataSetState>>
  fence: FenceState | null
}

export function emptyResults(): ProbeResults {
  return { controllers: {}, agents: {}, apps: {}, objects: {}, windows: [], dataSets: {}, fence: null }
}

/** Load and steering of an area are shown for the first data set that it uses. */
export function dataSetShownFor(topology: ReferenceTopology, area: Area): DataSet {
  const used = dataSetsOf(topology).find(({ home }) => areasUsing(topology, home, homesOf(topology)).includes(area))
  return used ?? builtInDataSet(topology)
}

function probeEach<Name extends Site, Value>(
  sites: readonly Name[],
  results: Record<Name, Value | null>,
  probe: (view: DataSetView, site: Name) => Promise<Value>,
): StackMonitor['probes'] {
  return sites.map((site) => [
    pollMs,
    async (world) => (results[site] = await probe(ordersView(asReference(world)), site).catch(() => null)),
  ])
}

/** Returns the probes that update `results`. */
export function probesFor(layout: Layout, results: ProbeResults): StackMonitor['probes'] {
  const readFence = { method: 'GET', path: '/fence', reply: fenceState, timeoutMs: probeTimeoutMs } as const
  return [
    [pollMs, async (world) => (results.dataSets = await probeDataSets(asReference(world)))],
    [pollMs, async (world) => (results.fence = await world.gateway.wan(readFence))],
    [
      pollMs,
      async (world) => (results.windows = await readRecoveryWindows(ordersView(asReference(world)), probeTimeoutMs)),
    ],
    ...probeEach(electorateOf(layout), results.controllers, (view, site) =>
      queryController(view, site, probeTimeoutMs),
    ),
    ...probeEach(layout.regions, results.agents, (view, site) => queryAgent(view, site, probeTimeoutMs)),
    ...probeEach(layout.regions, results.apps, probeApp),
    ...probeEach(layout.regions, results.objects, async ({ world }, site) =>
      world.topology.attachments ? await objectReplicationLagMs(world, site, probeTimeoutMs) : null,
    ),
  ]
}

/** Requested only to read the permit header, which the gate adds to every response. */
const missingOrderPath = '/orders/00000000-0000-4000-8000-000000000000'

const readyReply = z.object({ reason: z.string() })

async function probeApp(view: DataSetView, region: Region): Promise<AppObservation> {
  const { world, dataSet } = view
  const host = `gate.${region}`
  const ready = async (path: string): Promise<AppObservation['reads']> => {
    const { status, body } = await getFromSite(world, host, portsOf(dataSet).app, path, probeTimeoutMs)
    return { status, reason: readyReply.parse(JSON.parse(body)).reason }
  }
  // This header stops the gate from forwarding the request to another region.
  const forwarded = { 'x-firedrill-forwarded': 'dashboard' }
  const [reads, writes, order, relay] = await Promise.all([
    ready('/readyz'),
    ready('/readyz?for=writes'),
    getFromSite(world, host, portsOf(dataSet).app, missingOrderPath, probeTimeoutMs, forwarded),
    view
      .control(host, { method: 'GET', path: '/bus', timeoutMs: probeTimeoutMs, reply: busReply })
      .then((bus) => bus.relay.behindMs)
      .catch(() => null),
  ])
  const isPermitted = order.status !== 503 && order.headers['x-firedrill-permit'] !== 'none'
  return { reads, writes, isPermitted, relayBehindMs: relay }
}

/** Returns the state of each data set by name. Empty in a world with a single data set. */
async function probeDataSets(world: ReferenceWorld): Promise<Readonly<Record<string, DataSetState>>> {
  const views = dataSetViews(world)
  if (views.length === 1) return {}
  const entries = views.map(async (view) => [view.dataSet.name, await probeDataSet(view)] as const)
  return Object.fromEntries(await Promise.all(entries))
}

async function probeDataSet(view: DataSetView): Promise<DataSetState> {
  const answers = electorateOf(view.topology).map(async (region) => {
    const status = await queryController(view, region, probeTimeoutMs).catch(() => null)
    return [region, status] as const
  })
  const record = currentEpoch({ controllers: Object.fromEntries(await Promise.all(answers)) })
  const primary = record?.primary ?? null
  const ready =
    primary === null
      ? null
      : await getFromSite(
          view.world,
          `gate.${primary}`,
          portsOf(view.dataSet).app,
          '/readyz?for=writes',
          probeTimeoutMs,
        ).catch(() => null)
  return {
    home: view.topology.home,
    primary,
    epoch: record?.epoch ?? null,
    state: record?.state ?? null,
    takesWrites: ready?.status === 200,
  }
}
