// Takes a snapshot of a running world by querying controllers, agents, gates and stores in parallel.
import { attachmentBucket } from '#protocol/attachments.ts'
import { archiveStatus, backupBucket, describeFullStore, maxArchiveLagMs } from '#protocol/backups.ts'
import { busReply } from '#protocol/bus.ts'
import { electorateOf, siteEntries, otherRegions, regionsWith } from '#protocol/layout.ts'
import { regionsAtStandbySize, latestJobPerRegion } from '#protocol/provisioner.ts'
import type { Region, RegionHost } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, stores } from '#protocol/stores.ts'
import type { RunningWorld } from '../running-world.ts'
import { queryAgent, queryController } from './query-status.ts'
import { objectReplicationLagMs, readObjectStoreStatus } from './object-stores.ts'
import type { ControllersView, RegionSizes, WorldView } from './conditions.ts'
import { getFromSite } from './site-http.ts'
import { dormantTargets, hasStandbySize, includesTarget, withoutDormant } from './sizes.ts'
import { readProvisioner } from './wan-calls.ts'

const timeoutMs = 1500

/** Requires a response, because the kernel accepts connections even for a frozen process. @throws Error on timeout */
async function isReady(world: RunningWorld, store: DerivedStore, region: Region): Promise<boolean> {
  const { port, request, ready } = stores[store].probe
  const stream = await world.gateway.connect(`${store}.${region}`, port, timeoutMs)
  stream.setTimeout(timeoutMs, () => stream.destroy(new Error('no response')))
  stream.write(request, 'latin1')
  for await (const answer of stream) return (answer as Buffer).toString('latin1').startsWith(ready)
  return false
}

async function unreadyIn(
  world: RunningWorld,
  region: Region,
  { dormant }: RegionSizes,
): Promise<readonly DerivedStore[]> {
  const topology = withoutDormant(world.topology, dormant)
  const own = derivedStores.filter((store) => regionsWith(topology, store).includes(region))
  const ready = await Promise.all(own.map((store) => isReady(world, store, region).catch(() => false)))
  return own.filter((_, index) => ready[index] !== true)
}

async function sizesOf(world: RunningWorld): Promise<RegionSizes> {
  const { topology } = world
  if (!hasStandbySize(topology)) return { full: [], dormant: [], missing: [] }
  const orders = await readProvisioner(world).then(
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
async function unfilled(world: RunningWorld, primary: Region, bucket: string): Promise<readonly string[]> {
  const ofStores = otherRegions(world.topology, primary).map((region) =>
    readObjectStoreStatus(world, region, bucket, timeoutMs).then(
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
export async function unmetArchiveConditions(world: RunningWorld, primary: Region): Promise<readonly string[]> {
  const { attachments, backups } = world.topology
  const archiveProblems = (): Promise<readonly string[]> =>
    world.gateway
      .control(`postgres.${primary}`, { method: 'GET', timeoutMs, path: '/archive', reply: archiveStatus })
      .then(
        ({ missing }) => missing,
        () => [`cannot get the archive status from the agent of ${primary}`],
      )
  const attachmentProblems = (): Promise<readonly string[]> =>
    objectReplicationLagMs(world, primary, timeoutMs).then(
      (ms) =>
        ms > maxArchiveLagMs ? [`a region is missing attachments from the last ${Math.round(ms / 1000)} s`] : [],
      () => [`objects.${primary} is not responding`],
    )
  const missing = await Promise.all([
    ...(backups ? [archiveProblems(), unfilled(world, primary, backupBucket)] : []),
    ...(attachments ? [attachmentProblems(), unfilled(world, primary, attachmentBucket)] : []),
  ])
  return [...new Set(missing.flat())]
}

/** Enough to determine the epoch and the primary. Never rejects: a controller that does not respond in time is null. */
export async function readControllersView(world: RunningWorld): Promise<ControllersView> {
  const statuses = electorateOf(world.topology).map(
    async (region) => [region, await queryController(world, region, timeoutMs).catch(() => null)] as const,
  )
  return { controllers: Object.fromEntries(await Promise.all(statuses)) }
}

/** Never rejects. A process that does not respond in time is reported as null or false. */
export async function readWorldView(world: RunningWorld): Promise<WorldView> {
  const byRegion = async <Value>(
    query: (region: Region) => Promise<Value>,
    otherwise: Value,
  ): Promise<Readonly<Record<Region, Value>>> => {
    const entries = world.dataSet.replicas.map(
      async (region) => [region, await query(region).catch(() => otherwise)] as const,
    )
    return Object.fromEntries(await Promise.all(entries))
  }
  const ready = (path: string) => async (region: Region) =>
    (await getFromSite(world, `gate.${region}`, 'app', path, timeoutMs)).status === 200
  const relayBehind = async (region: Region): Promise<number | null> => {
    const call = { method: 'GET', path: '/bus', timeoutMs, reply: busReply } as const
    return (await world.gateway.control(`gate.${region}`, call)).relay.behindMs
  }
  const sizes = await sizesOf(world)
  /** Skips dormant containers, for which a request would only time out. */
  const awake =
    <Value>(service: RegionHost, query: (region: Region) => Promise<Value>) =>
    (site: Region): Promise<Value> =>
      includesTarget(sizes.dormant, { site, service }) ? Promise.reject(new Error('dormant')) : query(site)
  const [{ controllers }, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs] = await Promise.all([
    readControllersView(world),
    byRegion(
      awake('postgres', (region) => queryAgent(world, region, timeoutMs)),
      null,
    ),
    byRegion(awake('gate', ready('/readyz')), false),
    byRegion(awake('gate', ready('/readyz?for=writes')), false),
    byRegion((region) => unreadyIn(world, region, sizes), derivedStores),
    byRegion(awake('gate', relayBehind), null),
  ])
  const primary = siteEntries(agents).find(([, status]) => status?.state === 'primary')?.[0]
  const unarchived = primary === undefined ? [] : await unmetArchiveConditions(world, primary)
  return { controllers, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs, sizes, unarchived }
}
