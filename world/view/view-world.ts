// Looks at a running world: asks controllers, agents, apps and stores of all regions side by side.
import { attachmentBucket } from '#protocol/attachments.ts'
import { archiveStatus, backupBucket, fullWords, longestArchiveLagMs } from '#protocol/backups.ts'
import { busReply } from '#protocol/bus.ts'
import { electorateOf, entriesOf, otherRegions, regionsWith } from '#protocol/layout.ts'
import { atStandbySize, inForce } from '#protocol/provisioner.ts'
import type { Region, RegionHost } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, stores } from '#protocol/stores.ts'
import type { RunningWorld } from '../running-world.ts'
import { askAgent, askController } from './ask.ts'
import { objectsBehindMs, storeOf } from './object-stores.ts'
import type { ControllersView, Sizes, WorldView } from './conditions.ts'
import { getFromSite } from './site-http.ts'
import { dormantIn, hasStandbySize, isAmong, withoutDormant } from './sizes.ts'
import { readProvisioner } from './wan-calls.ts'

const timeoutMs = 1500

/** To take a connection is not enough: the kernel does that for a frozen process too. @throws Error if no answer comes */
async function isReady(world: RunningWorld, store: DerivedStore, region: Region): Promise<boolean> {
  const { port, question, ready } = stores[store].probe
  const stream = await world.gateway.connect(`${store}.${region}`, port, timeoutMs)
  stream.setTimeout(timeoutMs, () => stream.destroy(new Error('no answer')))
  stream.write(question, 'latin1')
  for await (const answer of stream) return (answer as Buffer).toString('latin1').startsWith(ready)
  return false
}

async function unreadyIn(world: RunningWorld, region: Region, { dormant }: Sizes): Promise<readonly DerivedStore[]> {
  const topology = withoutDormant(world.topology, dormant)
  const own = derivedStores.filter((store) => regionsWith(topology, store).includes(region))
  const ready = await Promise.all(own.map((store) => isReady(world, store, region).catch(() => false)))
  return own.filter((_, index) => ready[index] !== true)
}

async function sizesOf(world: RunningWorld): Promise<Sizes> {
  const { topology } = world
  if (!hasStandbySize(topology)) return { full: [], dormant: [], missing: [] }
  const orders = await readProvisioner(world).then(
    (state) => inForce(state.orders),
    () => null,
  )
  if (orders === null) return { full: [], dormant: [], missing: ['the provisioner does not say what it has ordered'] }
  const standbys = atStandbySize(orders)
  return {
    full: topology.regions.filter((region) => !standbys.includes(region)),
    dormant: dormantIn(topology, standbys),
    missing: orders.flatMap(({ region, size, doneNs }) =>
      doneNs === null ? [`region ${region} is not at its ${size} size yet`] : [],
    ),
  }
}

/** The primary's store knows only how far another one once was. */
async function unfilled(world: RunningWorld, primary: Region, bucket: string): Promise<readonly string[]> {
  const ofStores = otherRegions(world.topology, primary).map((region) =>
    storeOf(world, region, bucket, timeoutMs).then(
      ({ caughtUpWith, isFull }) => {
        if (isFull) return [fullWords(`objects.${region}`)]
        return caughtUpWith.includes(primary) ? [] : [`objects.${region} is being filled`]
      },
      () => [`objects.${region} does not answer`],
    ),
  )
  return (await Promise.all(ofStores)).flat()
}

/** What keeps backups and attachments from being safe in every region's store, a sentence each. Never rejects. */
export async function unarchivedIn(world: RunningWorld, primary: Region): Promise<readonly string[]> {
  const { attachments, backups } = world.topology
  const ofAgent = (): Promise<readonly string[]> =>
    world.gateway
      .control(`postgres.${primary}`, { method: 'GET', timeoutMs, path: '/archive', reply: archiveStatus })
      .then(
        ({ missing }) => missing,
        () => [`the agent of ${primary} does not say what is archived`],
      )
  const ofAttachments = (): Promise<readonly string[]> =>
    objectsBehindMs(world, primary, timeoutMs).then(
      (ms) =>
        ms > longestArchiveLagMs ? [`some region lacks attachments of the last ${Math.round(ms / 1000)} s`] : [],
      () => [`objects.${primary} does not answer`],
    )
  const missing = await Promise.all([
    ...(backups ? [ofAgent(), unfilled(world, primary, backupBucket)] : []),
    ...(attachments ? [ofAttachments(), unfilled(world, primary, attachmentBucket)] : []),
  ])
  return [...new Set(missing.flat())]
}

/** Enough to determine the epoch and the primary. Never rejects: a controller that does not respond in time is null. */
export async function viewControllers(world: RunningWorld): Promise<ControllersView> {
  const statuses = electorateOf(world.topology).map(
    async (region) => [region, await askController(world, region, timeoutMs).catch(() => null)] as const,
  )
  return { controllers: Object.fromEntries(await Promise.all(statuses)) }
}

/** Never rejects: who does not answer in time is null or false. */
export async function viewWorld(world: RunningWorld): Promise<WorldView> {
  const byRegion = async <Value>(
    look: (region: Region) => Promise<Value>,
    otherwise: Value,
  ): Promise<Readonly<Record<Region, Value>>> => {
    const seen = world.dataSet.replicas.map(
      async (region) => [region, await look(region).catch(() => otherwise)] as const,
    )
    return Object.fromEntries(await Promise.all(seen))
  }
  const ready = (path: string) => async (region: Region) =>
    (await getFromSite(world, `gate.${region}`, 'app', path, timeoutMs)).status === 200
  const relayBehind = async (region: Region): Promise<number | null> => {
    const call = { method: 'GET', path: '/bus', timeoutMs, reply: busReply } as const
    return (await world.gateway.control(`gate.${region}`, call)).relay.behindMs
  }
  const sizes = await sizesOf(world)
  /** A dormant container would be waited for until the time is over. */
  const awake =
    <Value>(service: RegionHost, look: (region: Region) => Promise<Value>) =>
    (site: Region): Promise<Value> =>
      isAmong(sizes.dormant, { site, service }) ? Promise.reject(new Error('dormant')) : look(site)
  const [{ controllers }, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs] = await Promise.all([
    viewControllers(world),
    byRegion(
      awake('postgres', (region) => askAgent(world, region, timeoutMs)),
      null,
    ),
    byRegion(awake('gate', ready('/readyz')), false),
    byRegion(awake('gate', ready('/readyz?for=writes')), false),
    byRegion((region) => unreadyIn(world, region, sizes), derivedStores),
    byRegion(awake('gate', relayBehind), null),
  ])
  const primary = entriesOf(agents).find(([, status]) => status?.state === 'primary')?.[0]
  const unarchived = primary === undefined ? [] : await unarchivedIn(world, primary)
  return { controllers, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs, sizes, unarchived }
}
