// Reads the totals of src/containers/pod/firedrill-traffic on demand.
import type { TrafficCounter } from '#schema/record/traffic.ts'
import { forwardingProbe, isThirdPartyAddress } from '#schema/world/third-parties.ts'
import { EnvironmentError } from '#util/errors.ts'
import type { ComposeWorld } from '../health.ts'
import { internetAccessOf } from '../load/permissions.ts'
import { type ComposeTopology, type Instance, podOf } from '../topology.ts'

interface Destination {
  readonly address: string
  readonly protocol: 'tcp' | 'udp'
  readonly port: number
}
type Totals = Destination & Record<TrafficCounter, number>

/** The traffic of one replica to one port of another since the stack started. Both ends are named as in `nodeOf`. */
export type EdgeTotals = Readonly<Totals & { caller: string; callee: string; isThirdParty?: true }>

/** @param callers by default, all services */
export type ReadCounters = (
  callers?: ReadonlySet<string>,
) => Promise<Readonly<{ atMs: number; edges: readonly EdgeTotals[] }>>

const tcpProtocol = '6'
/** Matches an element of an nftables set: the address, the protocol, the port and the total. */
const element = /([\d.]+) \. (\d+) \. (\d+) counter packets (\d+)/g
/** Linux's default. */
const firstEphemeralPort = 32_768

/** The compose service that owns the instance's network namespace. A sidecar's traffic cannot be distinguished from its own. */
export function nodeOf({ instances }: ComposeTopology, { networkOwner }: Pick<Instance, 'networkOwner'>): string {
  return instances.find(({ service }) => service === networkOwner)!.source
}

export function listNetworkOwners({ instances }: ComposeTopology): readonly Instance[] {
  return instances.filter(
    ({ role, service, networkOwner, isDormant }) => role !== 'job' && service === networkOwner && !isDormant,
  )
}

/** @param table the output of `nft --numeric list table` */
export function parseTotals(table: string): readonly Totals[] {
  const byDestination = new Map<string, Totals>()
  for (const [, counter, elements = ''] of table.matchAll(/set (connections|messages|replies) \{([^}]*)/g))
    for (const [, address = '', number, port, total] of elements.matchAll(element)) {
      const id = [address, number, port].join()
      const protocol = number === tcpProtocol ? 'tcp' : 'udp'
      const totals = byDestination.get(id) ?? {
        address,
        protocol,
        port: Number(port),
        connections: 0,
        messages: 0,
        replies: 0,
      }
      totals[counter as TrafficCounter] = Number(total)
      byDestination.set(id, totals)
    }
  return [...byDestination.values()].filter(isCall)
}

/**
 * Whether the traffic is a real call. A port probe is not, because it sends no data. Nor is traffic to an ephemeral
 * port without a handshake: that is a server's reply on a connection that the kernel no longer tracks.
 */
function isCall({ messages, connections, port }: Totals): boolean {
  return messages > 0 && (connections > 0 || port < firstEphemeralPort)
}

const podTarget = ({ site, networkOwner }: Instance) => ({ site, service: podOf(networkOwner) })

async function readTable(world: ComposeWorld, instance: Instance): Promise<string> {
  const { exitCode, stdout } = await world.exec(podTarget(instance), ['nft', '--numeric', 'list table ip traffic'])
  if (exitCode === 0) return stdout
  throw new EnvironmentError(
    `this Docker's kernel cannot count the traffic of ${instance.service}. A map and the case crash need another kernel; for other cases, state "workload" yourself, and select them with --case.`,
  )
}

/** The traffic to a third party. A failed lookup or a blocked connection counts as one call with a reply. */
function thirdPartyEdge(caller: string, host: string, count: number): EdgeTotals {
  const totals = { address: host, protocol: 'tcp', port: 0, connections: 0, messages: count, replies: count } as const
  return { ...totals, caller, callee: host, isThirdParty: true }
}

function parseBlocked(table: string): readonly { readonly address: string; readonly count: number }[] {
  const elements = /set blocked \{([^}]*)/.exec(table)?.[1] ?? ''
  return Array.from(elements.matchAll(element), (match) => ({ address: match[1]!, count: Number(match[4]) }))
}

/**
 * Returns a reader of the counters. It omits the traffic between the replicas of one service, and to firedrill's own
 * containers.
 */
export async function counterReaderOf(world: ComposeWorld): Promise<ReadCounters> {
  const owners = listNetworkOwners(world.topology)
  const names = new Map<string, string>()
  for (const owner of owners)
    for (const address of await world.addressesOf(owner.site === null ? owner : podTarget(owner)))
      names.set(address, owner.source)
  async function edgesOf(instance: Instance): Promise<readonly EdgeTotals[]> {
    const { source: caller } = instance
    const table = await readTable(world, instance)
    const internal = parseTotals(table).flatMap((totals) => {
      const callee = names.get(totals.address)
      return callee === undefined || callee === caller ? [] : { ...totals, caller, callee }
    })
    const blocked = parseBlocked(table).filter(({ address }) => isThirdPartyAddress(address, names))
    return [...internal, ...blocked.map(({ address, count }) => thirdPartyEdge(caller, address, count))]
  }
  async function readLookups(selected: readonly Instance[]): Promise<readonly EdgeTotals[]> {
    return (await world.wan.readThirdPartyLookups()).flatMap(({ address, host, count }) => {
      const caller = selected.find(({ source }) => source === names.get(address))?.source
      return caller === undefined ? [] : thirdPartyEdge(caller, host, count)
    })
  }
  return async (callers) => {
    const selected = owners.filter(({ site, source }) => site !== null && callers?.has(source) !== false)
    const edges = (await Promise.all([...selected.map(edgesOf), readLookups(selected)])).flat()
    return { atMs: performance.now(), edges }
  }
}

/** The services whose DNS queries do not reach the WAN. Those with internet access are not asked. */
export async function findHiddenLookups(world: ComposeWorld): Promise<readonly string[]> {
  const { topology } = world
  const offline = listNetworkOwners(topology).filter(
    ({ site, source }) => site !== null && internetAccessOf(topology.allow, source) !== 'always',
  )
  const hidden = offline.map(async (instance) => {
    const { stdout } = await world.exec(podTarget(instance), ['getent', 'hosts', `${forwardingProbe.name}.`])
    return stdout.includes(forwardingProbe.address) ? [] : [instance.source]
  })
  return [...new Set((await Promise.all(hidden)).flat())]
}

/**
 * Runs `work`, and then deletes the traffic counters of the destinations that were first called during it. The calls of
 * a setup command thus do not look like dependencies of the service in which it ran.
 */
export async function withoutNewEdges<Result>(
  world: ComposeWorld,
  instance: Instance,
  work: () => Promise<Result>,
): Promise<Result> {
  const readElements = async (): Promise<ReadonlySet<string>> => {
    // The service may have no pod, or a kernel that cannot count.
    const totals = await readTable(world, instance).then(parseTotals, () => [])
    return new Set(totals.map(({ address, protocol, port }) => `${address} . ${protocol} . ${port}`))
  }
  const before = await readElements()
  const result = await work()
  const added = [...(await readElements()).difference(before)]
  if (added.length > 0)
    await world.exec(podTarget(instance), ['nft', `delete element ip traffic messages { ${added.join()} }`])
  return result
}
