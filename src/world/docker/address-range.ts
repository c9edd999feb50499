// Finds an address range for a world that overlaps no Docker network, host route or reservation by another `up`.
import { readdir } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { EnvironmentError } from '#util/errors.ts'
import { type AddressRange, formatAddress, parseNetwork } from '#util/ipv4-address.ts'
import { tryReadFile } from '#util/files.ts'
import { machineFolder } from '../host/checkout.ts'
import { tryLock } from '../host/process-lock.ts'
import { worldLabel } from './world-containers.ts'
import type { PreparedWorld } from '../deployment.ts'
import type Dockerode from 'dockerode'

const siteSize = 2 ** 8
/** A /21: the minimum size of a world and the unit of reservation. */
const unitSize = 8 * siteSize

/** A world needs a /24 per network and one for the gateway: a /21 in total, or more with 8 or more networks. */
function worldSize(networkCount: number): number {
  return Math.max(unitSize, siteSize * 2 ** Math.ceil(Math.log2(networkCount + 1)))
}

export function overlaps(range: AddressRange, taken: readonly AddressRange[]): boolean {
  return taken.some((each) => each.first < range.end && range.first < each.end)
}

/** Returns the first range in `base` that fits the networks and overlaps none of `taken`, or null. */
export function firstFreeRange(
  networkCount: number,
  base: AddressRange,
  taken: readonly AddressRange[],
): AddressRange | null {
  const size = worldSize(networkCount)
  for (let first = Math.ceil(base.first / size) * size; first + size <= base.end; first += size) {
    const candidate = { first, end: first + size }
    if (!overlaps(candidate, taken)) return candidate
  }
  return null
}

/** The /24 prefixes of a world, the gateway's last: `198.18.0`, `198.18.1`, … */
export function networkPrefixes(networkCount: number, range: AddressRange): readonly string[] {
  return Array.from({ length: networkCount + 1 }, (_, index) =>
    formatAddress(range.first + index * siteSize).replace(/\.0$/, ''),
  )
}

/** Ranges used by Docker networks and by this machine's interfaces and routes. */
async function takenRanges(...engines: readonly Dockerode[]): Promise<AddressRange[]> {
  return [...(await Promise.all(engines.map((docker) => dockerRanges(docker)))).flat(), ...machineRanges()]
}

/** Returns why no range is free, or null if one is. @param leaving a world about to be removed; its range counts as free */
export async function checkAddressRange(
  docker: Dockerode,
  networkBase: string,
  networkCount: number,
  leaving?: string,
): Promise<string | null> {
  const left = leaving === undefined ? [] : await dockerRanges(docker, [`${worldLabel}=${leaving}`])
  const isLeft = (each: AddressRange): boolean => left.some(({ first, end }) => first <= each.first && each.end <= end)
  const taken = (await takenRanges(docker)).filter((each) => !isLeft(each))
  return firstFreeRange(networkCount, parseNetwork(networkBase), taken) === null
    ? describeExhaustion(networkBase, networkCount)
    : null
}

function describeExhaustion(networkBase: string, networkCount: number): string {
  const length = 32 - Math.log2(worldSize(networkCount))
  return Number(networkBase.split('/')[1]) > length
    ? `${networkBase} is too small: a world of ${networkCount} networks needs a /${length}`
    : `every /${length} of ${networkBase} is in use by Docker networks or routes (docker network ls, ip route)`
}
export const freeRangeHint =
  'bring a world down (./firedrill down --world NAME) or set FIREDRILL_NETWORK_BASE to a free network'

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
    const other = others.find((each) => overlaps(parseNetwork(subnet), rangesOf(each)))
    if (other === undefined) continue
    const owner = other.Labels?.[worldLabel]
    const command = owner === undefined ? `docker network rm ${other.Name}` : `./firedrill down --world ${owner}`
    throw new EnvironmentError(
      `the subnet ${subnet} of network ${network} overlaps the Docker network ${other.Name}; change the subnet, or remove that network: ${command}`,
    )
  }
}

const rangesFolder = (): string => join(machineFolder(), 'ranges')

/** Returns null if another `up` has reserved part of the range. */
async function lockRange({ first, end }: AddressRange): Promise<AsyncDisposable | null> {
  await using held = new AsyncDisposableStack()
  for (let unit = first; unit < end; unit += unitSize) {
    const attempt = await tryLock(join(rangesFolder(), String(unit)), 'bring up a world')
    if (!attempt.taken) return null
    held.use(attempt.lock)
  }
  return held.move()
}

/**
 * Reserves the first free range for a world. Dispose of the reservation once Docker has created the networks.
 * @throws EnvironmentError if no range is free
 */
export async function reserveRange(
  engines: readonly Dockerode[],
  networkBase: string,
  stack: PreparedWorld,
): Promise<{ readonly range: AddressRange; readonly hold: AsyncDisposable }> {
  const base = parseNetwork(networkBase)
  const { networkCount } = stack
  const taken = [...(await takenRanges(...engines)), ...statedSubnets(stack).map(({ subnet }) => parseNetwork(subnet))]
  for (;;) {
    const range = firstFreeRange(networkCount, base, taken)
    if (range === null) throw new EnvironmentError(`${describeExhaustion(networkBase, networkCount)}; ${freeRangeHint}`)
    const hold = await lockRange(range)
    if (hold !== null) return { range, hold }
    taken.push(range)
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

/** Wider routes are ignored. A full-tunnel VPN installs two /1 routes, which do not mean that addresses are in use. */
const widestRoute = 2 ** 24

/** Ranges of this machine's interfaces and non-default routes, including bridges left by a killed Docker daemon. */
export function machineRanges(): AddressRange[] {
  const own = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
  const ranges = own.flatMap(({ cidr, family }) => (family === 'IPv4' && cidr !== null ? [parseNetwork(cidr)] : []))
  return [...ranges, ...parseRoutes(tryReadFile('/proc/net/route') ?? '')]
}

/** @param table as in /proc/net/route */
export function parseRoutes(table: string): AddressRange[] {
  // Columns: interface, destination, gateway, flags, ..., mask (the eighth); numbers are little-endian hexadecimal.
  return table
    .split('\n')
    .slice(1)
    .map((line) => line.split('\t'))
    .flatMap((columns) => {
      const size = 2 ** 32 - littleEndian(columns[7])
      const first = littleEndian(columns[1])
      return size > widestRoute ? [] : [{ first, end: first + size }]
    })
}

function littleEndian(hexadecimal: string | undefined): number {
  if (hexadecimal === undefined || hexadecimal === '') return 0
  return Buffer.from(hexadecimal, 'hex').readUInt32LE(0)
}
