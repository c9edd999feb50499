// Looks at a running world: asks controllers, agents, apps and stores of all regions side by side.
import { busReply } from '#protocol/bus.ts'
import { electorateOf, regionsWith } from '#protocol/layout.ts'
import { atStandbySize, inForce } from '#protocol/provisioner.ts'
import { ports, type Region } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, stores } from '#protocol/stores.ts'
import type { RunningWorld } from '../running-world.ts'
import { askAgent, askController } from './ask.ts'
import type { Sizes, WorldView } from './conditions.ts'
import { getFromSite } from './site-http.ts'
import { dormantIn, hasStandbySize, withoutDormant } from './sizes.ts'
import { readProvisioner } from './wan-calls.ts'

const timeoutMs = 1500

/** To take a connection is not enough: the kernel does that for a frozen process too. @throws Error if no answer comes */
async function isReady(world: RunningWorld, store: DerivedStore, region: Region): Promise<boolean> {
  const { question, ready } = stores[store].probe
  const stream = await world.gateway.connect(`${store}.${region}`, ports[store], timeoutMs)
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

/** Never rejects: who does not answer in time is null or false. */
export async function viewWorld(world: RunningWorld): Promise<WorldView> {
  const byRegion = async <Value>(
    look: (region: Region) => Promise<Value>,
    otherwise: Value,
    regions = world.dataSet.replicas,
  ): Promise<Readonly<Record<Region, Value>>> => {
    const seen = regions.map(async (region) => [region, await look(region).catch(() => otherwise)] as const)
    return Object.fromEntries(await Promise.all(seen))
  }
  const ready = (path: string) => async (region: Region) =>
    (await getFromSite(world, `gate.${region}`, 'app', path, timeoutMs)).status === 200
  const sizes = await sizesOf(world)
  const [controllers, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs] = await Promise.all([
    byRegion((region) => askController(world, region, timeoutMs), null, electorateOf(world.topology)),
    byRegion((region) => askAgent(world, region, timeoutMs), null),
    byRegion(ready('/readyz'), false),
    byRegion(ready('/readyz?for=writes'), false),
    byRegion((region) => unreadyIn(world, region, sizes), derivedStores),
    byRegion(async (region) => {
      const call = { method: 'GET', path: '/bus', timeoutMs, reply: busReply } as const
      return (await world.gateway.control(`gate.${region}`, call)).relay.behindMs
    }, null),
  ])
  return { controllers, agents, readyForReads, readyForWrites, unreadyStores, relayBehindMs, sizes }
}
