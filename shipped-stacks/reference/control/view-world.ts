// Takes a snapshot of a running world by querying controllers, agents, gates and stores in parallel.
import { attachmentBucket } from '#services/shared/reference/attachments.ts'
import { archiveStatus, backupBucket, describeFullStore, maxArchiveLagMs } from '#services/shared/reference/backups.ts'
import { busReply } from '#services/shared/reference/bus.ts'
import { portsOf } from '#services/shared/reference/data-set.ts'
import { electorateOf, otherRegions, siteEntries } from '#schema/topology/layout.ts'
import type { RegionHost } from '#services/shared/reference/host-numbers.ts'
import { regionsWith } from '#services/shared/reference/hosts.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type DerivedStore, derivedStores, stores } from '#services/shared/reference/stores.ts'
import { includesTarget, type Target } from '#schema/topology/service.ts'
import { latestJobPerRegion, regionsAtStandbySize } from '#services/shared/reference/provisioner.ts'
import { type AgentStatus, agentStatus } from '#services/shared/reference/agent.ts'
import { type ControllerStatus, controllerStatus } from '#services/shared/reference/controller.ts'
import type { DataSetView } from './data-set-view.ts'
import { objectReplicationLagMs, readObjectStoreStatus } from './object-stores.ts'
import type { ControllersView, RegionSizes, WorldView } from './conditions.ts'
import { dormantTargets, hasStandbySize, withoutDormant } from './sizes.ts'
import { readProvisioner } from './device-calls.ts'

const timeoutMs = 1500

/** Requires a response, because the kernel accepts connections even for a frozen process. @throws Error on timeout */
async function isReady(view: DataSetView, store: DerivedStore, region: Region): Promise<boolean> {
  const { port, request, ready } = stores[store].probe
  const stream = await view.world.gateway.connect(`${store}.${region}`, port, timeoutMs)
  stream.setTimeout(timeoutMs, () => stream.destroy(new Error('no response')))
  stream.write(request, 'latin1')
  for await (const answer of stream) return (answer as Buffer).toString('latin1').startsWith(ready)
  return false
}

async function unreadyIn(
  view: DataSetView,
  region: Region,
  { dormant }: RegionSizes,
): Promise<readonly DerivedStore[]> {
  const topology = withoutDormant(view.topology, dormant)
  const own = derivedStores.filter((store) => regionsWith(topology, store).includes(region))
  const ready = await Promise.all(own.map((store) => isReady(view, store, region).catch(() => false)))
  return own.filter((_, index) => ready[index] !== true)
}

async function sizesOf(view: DataSetView): Promise<RegionSizes> {
  const { topology } = view
  if (!hasStandbySize(topology)) return { full: [], dormant: [], missing: [] }
  const orders = await readProvisioner(view.world).then(
    (state) => latestJobPerRegion(state.orders),
    () => null,
  )
  if (orders === null) return { full: [], dormant: [], missing: ['cannot get the state of the provisioner'] }
  const standbys = regionsAtStandbySize(orders)
  return {
    full: topology.regions.filter((region) => !standbys.includes(region)),
    dormant: dormantTargets(topology, standbys),
    missing: orders.flatMap(({ region, size, doneNs }) =>
      doneNs === null ? [`region ${region} is not at its ${size} size yet`] : [],
    ),
  }
}

/** Queries the other stores directly, because the primary's record of their progress may be outdated. */
async function unfilled(view: DataSetView, primary: Region, bucket: string): Promise<readonly string[]> {
  const ofStores = otherRegions(view.topology, primary).map((region) =>
    readObjectStoreStatus(view.world, region, bucket, timeoutMs).then(
      ({ caughtUpWith, isFull }) => {
        if (isFull) return [describeFullStore(`objects.${region}`)]
        return caughtUpWith.includes(primary) ? [] : [`objects.${region} is catching up`]
      },
      () => [`objects.${region} is not responding`],
    ),
  )
  return (await Promise.all(ofStores)).flat()
}

/** Lists the reasons why backups and attachments are not yet in every region's store. Never rejects. */
export async function unmetArchiveConditions(view: DataSetView, primary: Region): Promise<readonly string[]> {
  const { attachments, backups } = view.topology
  const archiveProblems = (): Promise<readonly string[]> =>
    view.control(`postgres.${primary}`, { method: 'GET', timeoutMs, path: '/archive', reply: archiveStatus }).then(
      ({ missing }) => missing,
      () => [`cannot get the archive status from the agent of ${primary}`],
    )
  const attachmentProblems = (): Promise<readonly string[]> =>
    objectReplicationLagMs(view.world, primary, timeoutMs).then(
      (ms) =>
        ms > maxArchiveLagMs ? [`a region is missing attachments from the last ${Math.round(ms / 1000)} s`] : [],
      () => [`objects.${primary} is not responding`],
    )
  const missing = await Promise.all([
    ...(backups ? [archiveProblems(), unfilled(view, primary, backupBucket)] : []),
    ...(attachments ? [attachmentProblems(), unfilled(view, primary, attachmentBucket)] : []),
  ])
  return [...new Set(missing.flat())]
}

/**
 * Reads the controllers, which suffices to determine the epoch and the primary. Never rejects: a controller that does
 * not respond in time is null. @param stopped containers to skip
 */
export async function readControllersView(
  view: DataSetView,
  stopped: readonly Target[] = [],
): Promise<ControllersView> {
  const statuses = electorateOf(view.topology).map(async (site) => {
    if (includesTarget(stopped, { site, service: 'controller' })) return [site, null] as const
    return [site, await queryController(view, site, timeoutMs).catch(() => null)] as const
  })
  return { controllers: Object.fromEntries(await Promise.all(statuses)) }
}

async function isGateReady({ world, dataSet }: DataSetView, region: Region, path: string): Promise<boolean> {
  return (await world.gateway.get(`gate.${region}`, portsOf(dataSet).app, path, timeoutMs)).status === 200
}

/** Never rejects. @param stopped containers to skip */
export async function readWritableRegions(view: DataSetView, stopped: readonly Target[]): Promise<readonly Region[]> {
  const { dormant } = await sizesOf(view)
  const awake = view.topology.regions.filter(
    (site) => !includesTarget([...dormant, ...stopped], { site, service: 'gate' }),
  )
  const ready = await Promise.all(awake.map((site) => isGateReady(view, site, '/readyz?for=writes').catch(() => false)))
  return awake.filter((_, index) => ready[index])
}

/** Never rejects. A process that does not respond in time is reported as null or false. */
export async function readWorldView(view: DataSetView): Promise<WorldView> {
  const byRegion = async <Value>(
    query: (region: Region) => Promise<Value>,
    otherwise: Value,
  ): Promise<Readonly<Record<Region, Value>>> => {
    const entries = view.topology.regions.map(
      async (region) => [region, await query(region).catch(() => otherwise)] as const,
    )
    return Object.fromEntries(await Promise.all(entries))
  }
  const ready = (path: string) => (region: Region) => isGateReady(view, region, path)
  const relayBehind = async (region: Region): Promise<number | null> => {
    const call = { method: 'GET', path: '/bus', timeoutMs, reply: busReply } as const
    return (await view.control(`gate.${region}`, call)).relay.behindMs
  }
  const sizes = await sizesOf(view)
  /** Skips dormant containers, for which a request would only time out. */
  const awake =
    <Value>(service: RegionHost, query: (region: Region) => Promise<Value>) =>
    (site: Region): Promise<Value> =>
      includesTarget(sizes.dormant, { site, service }) ? Promise.reject(new Error('dormant')) : query(site)
  const [{ controllers }, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs] = await Promise.all([
    readControllersView(view),
    byRegion(
      awake('postgres', (region) => queryAgent(view, region, timeoutMs)),
      null,
    ),
    byRegion(awake('gate', ready('/readyz')), false),
    byRegion(awake('gate', ready('/readyz?for=writes')), false),
    byRegion((region) => unreadyIn(view, region, sizes), derivedStores),
    byRegion(awake('gate', relayBehind), null),
  ])
  const primary = siteEntries(agents).find(([, status]) => status?.state === 'primary')?.[0]
  const unarchived = primary === undefined ? [] : await unmetArchiveConditions(view, primary)
  return { controllers, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs, sizes, unarchived }
}

/** @throws Error if there is no response within `timeoutMs` */
export function queryController(view: DataSetView, region: Region, timeoutMs: number): Promise<ControllerStatus> {
  const call = { method: 'GET', path: '/status', reply: controllerStatus, timeoutMs } as const
  return view.control(`controller.${region}`, call)
}

/** @throws Error if there is no response within `timeoutMs` */
export function queryAgent(view: DataSetView, region: Region, timeoutMs: number): Promise<AgentStatus> {
  const call = { method: 'GET', path: '/status', reply: agentStatus, timeoutMs } as const
  return view.control(`postgres.${region}`, call)
}
