// Configures the WAN's interfaces and routes so that all traffic between sites passes through the TUN device.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { wanSysctls } from '#schema/world/wan.ts'
import { retryUntilSuccess } from '#util/wait.ts'
import type { Addressing, Attachment } from './addressing.ts'
import { announceAddresses } from './arp.ts'

export const tunDeviceName = 'fd0'
/** Routing table of packets that come from a site. */
const siteTable = '100'
const rulePriority = { outOfBand: '10', local: '20', site: '30' } as const

export interface NetworkInterface {
  readonly name: string
  readonly address: string
}

export interface WanInterfaces {
  readonly inBand: readonly (NetworkInterface & Attachment)[]
  readonly outOfBand: NetworkInterface
}

/**
 * Identifies the interfaces by address, because their order differs from the compose file.
 * @throws Error if an interface is missing
 */
export function classifyInterfaces(
  all: readonly NetworkInterface[],
  addressing: Addressing,
  transitAddress?: string,
): WanInterfaces {
  const transit = transitAddress === undefined ? [] : [{ address: transitAddress, proxied: [] }]
  const inBand = [...addressing.attachments, ...transit].map((expected) => {
    const found = all.find((networkInterface) => networkInterface.address === expected.address)
    if (found !== undefined) return { ...found, ...expected }
    const actual = all.map((networkInterface) => networkInterface.address).join(', ')
    throw new Error(`the WAN has no interface with address ${expected.address} (found ${actual}); attach its network`)
  })
  const others = all.filter((networkInterface) => !inBand.some(({ address }) => address === networkInterface.address))
  const [outOfBand] = others
  if (outOfBand === undefined || others.length > 1) {
    const actual = others.map((networkInterface) => networkInterface.address).join(', ')
    throw new Error(`the WAN needs exactly one out-of-band interface, but has ${others.length} (${actual})`)
  }
  return { inBand, outOfBand }
}

function readInterfaces(): readonly NetworkInterface[] {
  return Object.entries(networkInterfaces()).flatMap(([name, addresses]) =>
    (addresses ?? [])
      .filter((assigned) => assigned.family === 'IPv4' && !assigned.internal)
      .map((assigned) => ({ name, address: assigned.address })),
  )
}

/** Waits for the interfaces: an engine may attach networks after the start. */
export async function findInterfaces(
  addressing: Addressing,
  timeoutMs: number,
  transitAddress?: string,
): Promise<WanInterfaces> {
  const classify = async () => classifyInterfaces(readInterfaces(), addressing, transitAddress)
  return retryUntilSuccess(classify, timeoutMs, { intervalMs: 50 })
}

/** @throws Error that names the sysctl which the container must be started with (/proc/sys is read-only in it) */
export function checkSysctls(): void {
  for (const [name, wanted] of Object.entries(wanSysctls)) {
    const actual = readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').trim()
    if (actual !== wanted) throw new Error(`sysctl ${name} is ${actual}; start the container with ${name}=${wanted}`)
  }
}

/** Runs all commands in one process. One process per command takes over ten seconds while a world is starting. */
export function ip(requested: readonly string[]): void {
  // Remove duplicate commands, which arise because the sites on remote hosts share one interface and its rules.
  const commands = [...new Set(requested)]
  try {
    execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n`, stdio: 'pipe' })
  } catch (error) {
    const stderr = String((error as { stderr?: Buffer }).stderr ?? error).trim()
    const line = Number(/Command failed -:(\d+)/.exec(stderr)?.[1])
    throw new Error(`ip ${commands[line - 1] ?? '-batch'}: ${stderr}`, { cause: error })
  }
}

/**
 * Brings up the TUN device and configures routes, rules and ARP. Rule order matters: first drop packets from a site to
 * the out-of-band address (the kernel would accept them on any interface), then deliver to local addresses, then route
 * through the TUN device. Everything else is dropped. No packet leaves by the interface on which it
 * arrived, so the kernel sends no ICMP redirects.
 */
export function configureNetwork({ routed }: Addressing, { inBand, outOfBand }: WanInterfaces): void {
  ip([
    `link set ${tunDeviceName} addrgenmode none`,
    `link set ${tunDeviceName} mtu 1500 txqueuelen 5000 up`,
    ...routed.map((address) => `route replace ${address} dev ${tunDeviceName} table ${siteTable}`),
    `route add blackhole default table ${siteTable}`,
    `rule add pref ${rulePriority.local} lookup local`,
    'rule del pref 0',
    ...inBand.flatMap(({ name, proxied }) => [
      `rule add pref ${rulePriority.outOfBand} iif ${name} to ${outOfBand.address}/32 blackhole`,
      `rule add pref ${rulePriority.site} iif ${name} lookup ${siteTable}`,
      // Answer proxy ARP requests at once. By default, the kernel delays them by up to 0.8 s.
      `ntable change name arp_cache dev ${name} proxy_delay 0`,
      // These routes also send the WAN's own ICMP errors across the link.
      ...proxied.flatMap((proxiedAddress) => [
        `neigh add proxy ${proxiedAddress} dev ${name}`,
        `route add ${proxiedAddress} dev ${tunDeviceName}`,
      ]),
    ]),
  ])
  for (const { name, address, proxied } of inBand) announceAddresses(name, [address, ...proxied])
}

export function deviceWith(address: string): string {
  const found = readInterfaces().find((networkInterface) => networkInterface.address === address)
  if (found === undefined) throw new Error(`no interface has the address ${address}; attach its network`)
  return found.name
}
