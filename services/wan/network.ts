// Configures the WAN's interfaces and routes so that all traffic between sites passes through the TUN device.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { addressOf, type AddressPlan, siteEntries, hostsOf, sitesOf, mapSites } from '#protocol/layout.ts'
import { hostBits, siteHosts, type Site } from '#protocol/sites.ts'
import { announceAddresses } from './arp.ts'

const deviceName = 'fd0'
/** Routing table of packets that come from a site. */
const siteTable = '100'
const rulePriority = { outOfBand: '10', local: '20', site: '30' } as const

export const tunDeviceName = deviceName

export interface NetworkInterface {
  readonly name: string
  readonly address: string
}

export interface WanInterfaces {
  readonly sites: Readonly<Record<Site, NetworkInterface>>
  readonly outOfBand: NetworkInterface
}

/** The WAN's own address in a site. */
export function wanAddress(plan: AddressPlan, site: Site): string {
  return addressOf(plan, site, site, siteHosts.wan)
}

/**
 * Identifies the site and out-of-band interfaces by address, because their order differs from the compose file.
 * @throws Error if an interface is missing
 */
export function classifyInterfaces(all: readonly NetworkInterface[], plan: AddressPlan): WanInterfaces {
  const find = (site: Site): NetworkInterface => {
    const expected = wanAddress(plan, site)
    const found = all.find((each) => each.address === expected)
    if (found !== undefined) return found
    const actual = all.map((each) => each.address).join(', ')
    throw new Error(`site ${site} has no interface with address ${expected} (found ${actual}); attach its network`)
  }
  const bySite = mapSites(sitesOf(plan), find)
  const others = all.filter((each) => !plan.nets.some((net) => each.address.startsWith(`${net}.`)))
  const [outOfBand] = others
  if (outOfBand === undefined || others.length > 1) {
    const actual = others.map((each) => each.address).join(', ')
    throw new Error(`the WAN needs exactly one out-of-band interface, but has ${others.length} (${actual})`)
  }
  return { sites: bySite, outOfBand }
}

function readInterfaces(): readonly NetworkInterface[] {
  return Object.entries(networkInterfaces()).flatMap(([name, addresses]) =>
    (addresses ?? [])
      .filter((each) => each.family === 'IPv4' && !each.internal)
      .map((each) => ({ name, address: each.address })),
  )
}

/** Waits for the interfaces: an engine may attach networks after the start. */
export async function findInterfaces(plan: AddressPlan, timeoutMs: number): Promise<WanInterfaces> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    try {
      return classifyInterfaces(readInterfaces(), plan)
    } catch (error) {
      if (performance.now() > deadline) throw error
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }
}

/** @throws Error that names the sysctl which the container must be started with (/proc/sys is read-only in it) */
export function checkSysctls(): void {
  for (const name of ['net.ipv4.ip_forward', 'net.ipv4.conf.all.proxy_arp']) {
    const actual = readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').trim()
    if (actual !== '1') throw new Error(`sysctl ${name} is ${actual}; start the container with ${name}=1`)
  }
}

/** Runs all commands in one process. One process per command takes over ten seconds while a world is starting. */
function ip(commands: readonly string[]): void {
  try {
    execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n`, stdio: 'pipe' })
  } catch (error) {
    const stderr = String((error as { stderr?: Buffer }).stderr ?? error).trim()
    const line = Number(/Command failed -:(\d+)/.exec(stderr)?.[1])
    throw new Error(`ip ${commands[line - 1] ?? '-batch'}: ${stderr}`, { cause: error })
  }
}

/** Address blocks through which site k reaches each other site j: `<net of k>.<16 j>/28`. */
export function foreignBlocks(plan: AddressPlan): readonly { readonly site: Site; readonly block: string }[] {
  const sites = sitesOf(plan)
  return sites.flatMap((site, k) =>
    sites.flatMap((_, j) => (j === k ? [] : [{ site, block: `${plan.nets[k]}.${j << hostBits}/${32 - hostBits}` }])),
  )
}

/**
 * Brings up the TUN device and configures routes, rules and ARP. Rule order matters: first drop packets from a site to
 * the out-of-band address (the kernel would accept them on any interface), then deliver to local addresses, then route
 * through the TUN device. Everything else is dropped.
 */
export function configureNetwork(plan: AddressPlan, { sites, outOfBand }: WanInterfaces): void {
  ip([
    `link set ${deviceName} addrgenmode none`,
    `link set ${deviceName} mtu 1500 txqueuelen 5000 up`,
    ...foreignBlocks(plan).flatMap(({ block }) => [
      `route add ${block} dev ${deviceName}`,
      `route add ${block} dev ${deviceName} table ${siteTable}`,
    ]),
    `route add blackhole default table ${siteTable}`,
    `rule add pref ${rulePriority.local} lookup local`,
    'rule del pref 0',
    ...Object.values(sites).flatMap(({ name }) => [
      `rule add pref ${rulePriority.outOfBand} iif ${name} to ${outOfBand.address}/32 blackhole`,
      `rule add pref ${rulePriority.site} iif ${name} lookup ${siteTable}`,
      // Proxied ARP answers wait up to 0.8 s by default.
      `ntable change name arp_cache dev ${name} proxy_delay 0`,
    ]),
  ])
  for (const [site, { name, address }] of siteEntries(sites)) {
    const remote = sitesOf(plan)
      .filter((other) => other !== site)
      .flatMap((other) => Object.values(hostsOf(plan, other)).map((host) => addressOf(plan, site, other, host)))
    announceAddresses(name, [address, ...remote])
  }
}
