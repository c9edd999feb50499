// Finds free subnets for a world (contributing/decisions.md#private-addresses).
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { type AddressRange, formatAddress, parseNetwork } from '#util/ipv4-address.ts'
import { firedrill, machineFolder } from '../host/checkout.ts'
import { tryLock } from '../host/process-lock.ts'
import { machineRanges } from '../host/routes.ts'
import { worldLabel } from './world-containers.ts'
import type { PreparedWorld } from '../deployment.ts'
import type Dockerode from 'dockerode'

const subnetSize = 2 ** 8
/**
 * These ranges are outside Docker's default pools. The first is within `172.16.0.0/12`, because many configuration
 * files allow that range in order to admit Docker's networks.
 */
const privatePools = ['172.16.128.0/17', '10.231.0.0/16']
/**
 * The out-of-band network uses the benchmarking range of RFC 2544. The host gets a route to that network, and a private
 * range could hide a real network that the host needs.
 */
const outOfBandPool = '198.18.0.0/15'

export interface UsedAddresses {
  /** The subnets of Docker's networks, of the stack itself, and of other commands' reservations. */
  readonly networks: readonly AddressRange[]
  /** This machine's routes, and the pools from which Docker allocates. */
  readonly routes: readonly AddressRange[]
}

export function overlaps(range: AddressRange, taken: readonly AddressRange[]): boolean {
  return taken.some((used) => used.first < range.end && range.first < used.end)
}

function* freePrefixes(pools: readonly string[], taken: readonly AddressRange[]): Generator<string> {
  for (const pool of pools.map(parseNetwork))
    for (let first = pool.first; first < pool.end; first += subnetSize)
      if (!overlaps({ first, end: first + subnetSize }, taken)) yield formatAddress(first).replace(/\.0$/, '')
}

/**
 * Returns a /24 prefix such as `172.16.128` for each network, and a last one for the out-of-band network.
 * @param networkBase replaces all pools
 * @throws EnvironmentError if too few are free
 */
export function choosePrefixes(networkCount: number, networkBase: string | null, used: UsedAddresses): string[] {
  const taken = [...used.networks, ...used.routes]
  if (networkBase !== null) return takePrefixes(networkCount + 1, [networkBase], taken)
  // If a VPN routes all private addresses, no subnet is free, and routes wider than /16 are then ignored. That is safe
  // for internal networks, because the host has no address on them.
  const hasRoom = [...freePrefixes(privatePools, taken)].length >= networkCount
  const narrowRoutes = used.routes.filter(({ first, end }) => end - first <= 2 ** 16)
  const internal = takePrefixes(networkCount, privatePools, hasRoom ? taken : [...used.networks, ...narrowRoutes])
  return [...internal, ...takePrefixes(1, [outOfBandPool], taken)]
}

function takePrefixes(count: number, pools: readonly string[], taken: readonly AddressRange[]): string[] {
  const prefixes = freePrefixes(pools, taken).take(count).toArray()
  if (prefixes.length === count) return prefixes
  throw new EnvironmentError(
    `too few /24 subnets are free in ${pools.join(' and ')}: ${prefixes.length} of the ${count} needed (see docker network ls, ip route)`,
  )
}

async function readUsedAddresses(engines: readonly Dockerode[]): Promise<UsedAddresses> {
  const networks = await Promise.all(engines.map((docker) => dockerRanges(docker)))
  const routes = await Promise.all([machineRanges(), ...engines.map(configuredPools)])
  return { networks: networks.flat(), routes: routes.flat() }
}

async function configuredPools(docker: Dockerode): Promise<AddressRange[]> {
  const info = (await docker.info()) as { DefaultAddressPools?: { Base: string }[] }
  return (info.DefaultAddressPools ?? []).flatMap(({ Base }) => (Base.includes('.') ? parseNetwork(Base) : []))
}

/** Returns why a world does not fit, or null. @param leaving a world about to be removed; its subnets count as free */
export async function checkAddressRange(
  docker: Dockerode,
  networkBase: string | null,
  networkCount: number,
  leaving?: string,
): Promise<string | null> {
  const left = leaving === undefined ? [] : await dockerRanges(docker, [`${worldLabel}=${leaving}`])
  const stays = (range: AddressRange): boolean =>
    !left.some(({ first, end }) => first <= range.first && range.end <= end)
  const { networks, routes } = await readUsedAddresses([docker])
  try {
    choosePrefixes(networkCount, networkBase, { networks: networks.filter(stays), routes: routes.filter(stays) })
    return null
  } catch (error) {
    return messageOf(error)
  }
}

export const freeRangeHint = `bring a world down (${firedrill} down --world NAME) or set FIREDRILL_NETWORK_BASE to a free network`

/** The IPv4 subnets that a stack specifies itself instead of using allocated prefixes. */
function statedSubnets(stack: PreparedWorld): readonly { readonly network: string; readonly subnet: string }[] {
  const prefixes = Array.from({ length: stack.networkCount }, (_, index) => `0.0.${index}`)
  const { networks } = stack.composeFile({ world: 'default', creationId: '', tag: 'latest', prefixes })
  return Object.entries<{ ipam?: { config?: { subnet?: string }[] } }>(networks).flatMap(([network, { ipam }]) =>
    (ipam?.config ?? []).flatMap(({ subnet = '' }) => (/^[1-9]\d*\./.test(subnet) ? [{ network, subnet }] : [])),
  )
}

/** @throws EnvironmentError if a subnet of the stack overlaps a Docker network that does not belong to `world` */
export async function requireFreeSubnets(docker: Dockerode, stack: PreparedWorld, world: string): Promise<void> {
  const others = (await docker.listNetworks()).filter(({ Labels }) => Labels?.[worldLabel] !== world)
  for (const { network, subnet } of statedSubnets(stack)) {
    const other = others.find((candidate) => overlaps(parseNetwork(subnet), rangesOf(candidate)))
    if (other === undefined) continue
    const owner = other.Labels?.[worldLabel]
    const command = owner === undefined ? `docker network rm ${other.Name}` : `${firedrill} down --world ${owner}`
    throw new EnvironmentError(
      `the subnet ${subnet} of network ${network} overlaps the Docker network ${other.Name}; change the subnet, or remove that network: ${command}`,
    )
  }
}

const rangesFolder = (): string => join(machineFolder(), 'ranges')

/**
 * Reserves the result of `choosePrefixes`. Dispose of the reservation once Docker has created the networks.
 * @throws EnvironmentError if too few subnets are free
 */
export async function reservePrefixes(
  engines: readonly Dockerode[],
  networkBase: string | null,
  stack: PreparedWorld,
): Promise<{ readonly prefixes: readonly string[]; readonly hold: AsyncDisposable }> {
  const used = await readUsedAddresses(engines)
  const networks = [...used.networks, ...statedSubnets(stack).map(({ subnet }) => parseNetwork(subnet))]
  const choose = (): readonly string[] => {
    try {
      return choosePrefixes(stack.networkCount, networkBase, { ...used, networks })
    } catch (cause) {
      throw new EnvironmentError(`${messageOf(cause)}; ${freeRangeHint}`, { cause })
    }
  }
  await using locks = new AsyncDisposableStack()
  const reserved = new Set<string>()
  for (;;) {
    const prefixes = choose()
    const next = prefixes.find((prefix) => !reserved.has(prefix))
    if (next === undefined) {
      // Another command may have created its networks and released their locks since the last listing.
      networks.push(...(await readUsedAddresses(engines)).networks)
      if (choose().join() === prefixes.join()) return { prefixes, hold: locks.move() }
      continue
    }
    const subnet = parseNetwork(`${next}.0/24`)
    const attempt = await tryLock(join(rangesFolder(), String(subnet.first)), 'bring up a world')
    if (attempt.taken) {
      locks.use(attempt.lock)
      reserved.add(next)
    } else networks.push(subnet)
  }
}

/** Removes reservations of dead processes. */
export async function removeStaleReservations(): Promise<void> {
  for (const name of await readdir(rangesFolder()).catch(() => [])) {
    const attempt = await tryLock(join(rangesFolder(), name), 'forget dead reservations')
    if (attempt.taken) await attempt.lock.release()
  }
}

async function dockerRanges(docker: Dockerode, label: readonly string[] = []): Promise<AddressRange[]> {
  const networks = await docker.listNetworks({ filters: { label: [...label] } })
  return networks.flatMap(rangesOf)
}

function rangesOf({ IPAM }: Dockerode.NetworkInspectInfo): AddressRange[] {
  return (IPAM?.Config ?? []).flatMap(({ Subnet }) => (Subnet?.includes('.') === true ? [parseNetwork(Subnet)] : []))
}
