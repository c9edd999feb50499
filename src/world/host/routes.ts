// The IPv4 addresses that this machine is known to use.
import { getServers } from 'node:dns'
import { isIPv4 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { runProcess } from '#util/child-process.ts'
import { tryReadFile } from '#util/files.ts'
import { type AddressRange, parseNetwork } from '#util/ipv4-address.ts'

/** Wider routes are ignored. A full-tunnel VPN installs two /1 routes, which do not mean that addresses are in use. */
const widestRoute = 2 ** 24
const isSpecific = ({ first, end }: AddressRange): boolean => end - first <= widestRoute

/**
 * The address ranges of this machine's interfaces, name servers and routes, including the routes of bridges that a
 * killed Docker daemon has left.
 */
export async function machineRanges(): Promise<AddressRange[]> {
  const interfaces = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  const subnets = interfaces.flatMap(({ cidr, family }) => (family === 'IPv4' && cidr !== null ? cidr : []))
  // With systemd-resolved, Node knows only the local stub.
  const upstream = tryReadFile('/run/systemd/resolve/resolv.conf')?.match(/(?<=^nameserver )\S+/gm) ?? []
  const nameServers = [...getServers(), ...upstream].filter(isIPv4).map((address) => `${address}/32`)
  return [...subnets.map(parseNetwork), ...nameServers.map(parseNetwork), ...(await readRoutes())]
}

async function readRoutes(): Promise<AddressRange[]> {
  if (process.platform !== 'darwin') return parseLinuxRoutes(tryReadFile('/proc/net/fib_trie') ?? '')
  const { stdout } = await runProcess(['/usr/sbin/netstat', '-rn', '-f', 'inet'], { timeoutMs: 5000 })
  return parseMacRoutes(stdout)
}

/** @param trie /proc/net/fib_trie, which unlike /proc/net/route has every table, such as WireGuard's and Tailscale's */
export function parseLinuxRoutes(trie: string): AddressRange[] {
  const routes: AddressRange[] = []
  for (const [, address, entries = ''] of trie.matchAll(/\|-- ([\d.]+)((?:\n +\/.*)+)/g))
    for (const [length] of entries.matchAll(/\/\d+/g)) routes.push(parseNetwork(`${address}${length}`))
  return routes.filter(isSpecific)
}

/** @param table from `netstat -rn`, which abbreviates 172.16.0.0/12 as `172.16/12`, and 10.0.0.0/8 as `10` */
export function parseMacRoutes(table: string): AddressRange[] {
  const routes = Array.from(table.matchAll(/^(\d[\d.]*)(?:\/(\d+))? /gm), ([, address = '', length]) => {
    const octets = address.split('.')
    const padded = [...octets, 0, 0, 0].slice(0, 4).join('.')
    return parseNetwork(`${padded}/${length ?? 8 * octets.length}`)
  })
  return routes.filter(isSpecific)
}
