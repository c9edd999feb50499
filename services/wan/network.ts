// The WAN's interfaces and routes: foreign blocks of every site go into the TUN device, nothing leaves a site any other way.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { addressOf, type AddressPlan, entriesOf, hostsOf, sitesOf, tableOf } from '#protocol/layout.ts'
import { hostBits, siteHosts, type Site } from '#protocol/sites.ts'
import { announceAddresses } from './arp.ts'

const deviceName = 'fd0'
/** Routing table of packets that come from a site. */
const siteTable = '100'
const rulePriority = { outOfBand: '10', local: '20', site: '30' } as const

export const tunDeviceName = deviceName

export interface Interface {
  readonly name: string
  readonly address: string
}

export interface WanInterfaces {
  readonly sites: Readonly<Record<Site, Interface>>
  readonly outOfBand: Interface
}

/** The WAN's own address in a site. */
export function wanAddress(plan: AddressPlan, site: Site): string {
  return addressOf(plan, site, site, siteHosts.wan)
}

/**
 * Tells the sites' interfaces from the out-of-band one by their addresses: their order isn't the compose file's.
 * @throws Error that names what is missing
 */
export function sortInterfaces(all: readonly Interface[], plan: AddressPlan): WanInterfaces {
  const find = (site: Site): Interface => {
    const expected = wanAddress(plan, site)
    const found = all.find((each) => each.address === expected)
    if (found !== undefined) return found
    const seen = all.map((each) => each.address).join(', ')
    throw new Error(`expected an interface with address ${expected} in site ${site}, saw ${seen}: attach the network`)
  }
  const bySite = tableOf(sitesOf(plan), find)
  const others = all.filter((each) => !plan.nets.some((net) => each.address.startsWith(`${net}.`)))
  const [outOfBand] = others
  if (outOfBand === undefined || others.length > 1) {
    const seen = others.map((each) => each.address).join(', ')
    throw new Error(`expected one out-of-band interface besides the sites', saw ${others.length} (${seen})`)
  }
  return { sites: bySite, outOfBand }
}

function readInterfaces(): readonly Interface[] {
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
      return sortInterfaces(readInterfaces(), plan)
    } catch (error) {
      if (performance.now() > deadline) throw error
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }
}

/** @throws Error that names the sysctl which the container must be started with (/proc/sys is read-only in it) */
export function checkSysctls(): void {
  for (const name of ['net.ipv4.ip_forward', 'net.ipv4.conf.all.proxy_arp']) {
    const seen = readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').trim()
    if (seen !== '1') throw new Error(`sysctl ${name}: expected 1, saw ${seen}: start the container with ${name}=1`)
  }
}

/** In one process: on a machine that starts a world, a process for each of them took ten seconds and more. */
function ip(commands: readonly string[]): void {
  try {
    execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n`, stdio: 'pipe' })
  } catch (error) {
    const said = String((error as { stderr?: Buffer }).stderr ?? error).trim()
    const line = Number(/Command failed -:(\d+)/.exec(said)?.[1])
    throw new Error(`ip ${commands[line - 1] ?? '-batch'}: ${said}`, { cause: error })
  }
}

/** Foreign blocks of each site, as seen there: `<net of k>.<16 j>/28` for each j other than k. */
export function foreignBlocks(plan: AddressPlan): readonly { readonly site: Site; readonly block: string }[] {
  const sites = sitesOf(plan)
  return sites.flatMap((site, k) =>
    sites.flatMap((_, j) => (j === k ? [] : [{ site, block: `${plan.nets[k]}.${j << hostBits}/${32 - hostBits}` }])),
  )
}

/**
 * Brings the TUN device up and sets routes, rules and ARP. The order of the rules matters: a packet from a site never reaches
 * the out-of-band address (the kernel would otherwise take it on any interface), then local addresses, then the way through
 * the TUN device, and nothing else.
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
  for (const [site, { name, address }] of entriesOf(sites)) {
    const remote = sitesOf(plan)
      .filter((other) => other !== site)
      .flatMap((other) => Object.values(hostsOf(plan, other)).map((host) => addressOf(plan, site, other, host)))
    announceAddresses(name, [address, ...remote])
  }
}
