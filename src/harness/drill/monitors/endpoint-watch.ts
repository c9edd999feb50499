// Follows the path to an external system: the addresses of its names, the server that answers, and this machine's route.
import { createSocket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { isIP } from 'node:net'
import type { Stall } from '#schema/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { monotonicNs } from '#util/clock.ts'
import { repeat } from '#util/repeat.ts'
import type { Collector } from '../collect/collector.ts'

const pollMs = 500
/** Servers that take turns more often than this share the load, and are reported once. */
const absenceMs = 5000

/** The local address of the route to `address`; null without a route. Connecting a UDP socket sends nothing. */
async function sourceOf(address: string): Promise<string | null> {
  await using socket = createSocket(isIP(address) === 6 ? 'udp6' : 'udp4')
  socket.connect(1, address)
  return await once(socket, 'connect').then(
    () => socket.address().address,
    () => null,
  )
}

export class EndpointWatch {
  /** The periods in which this machine had lost its route. The last one may still grow. */
  readonly offline: Stall[] = []
  readonly #collector: Collector
  readonly #addresses = new Map<string, string>()
  readonly #answeredNs = new Map<string, bigint>()
  readonly #stopping = new AbortController()
  #latest: { readonly node: string | null; readonly atNs: bigint } = { node: null, atNs: 0n }
  #route: { readonly address: string; readonly source: string } | null = null
  #current: Stall | null = null

  /** @param hosts as `host` or `host:port`; without any, nothing is watched */
  constructor(collector: Collector, hosts: readonly string[] = []) {
    this.#collector = collector
    if (hosts.length === 0) return
    const polling = { everyMs: pollMs, immediate: true, signal: this.#stopping.signal }
    const names = new Set(hosts.map((host) => host.replaceAll(/:\d+$|[[\]]/g, '')))
    for (const name of names) repeat(polling, () => this.#resolve(name))
    repeat(polling, () => this.#followServers())
    repeat(polling, () => this.#checkRoute())
  }

  [Symbol.dispose](): void {
    this.#stopping.abort()
  }

  async #resolve(name: string): Promise<void> {
    const addresses = (await lookup(name, { all: true }).catch(() => [])).map(({ address }) => address)
    const [previous = '', list] = [this.#addresses.get(name), addresses.toSorted().join(', ')]
    this.#addresses.set(name, list)
    if (list !== previous && !isIP(name) && !this.#stopping.signal.aborted)
      await this.#collector.note('address', `${name} resolves to ${list || 'nothing'}`, {}, monotonicNs())
    const [address] = addresses
    if (this.#route !== null || address === undefined) return
    const source = await sourceOf(address)
    // An address of this machine can move away as part of a failover.
    if (source !== null && source !== address) this.#route = { address, source }
  }

  #followServers(): void {
    for (const { outcome, node, doneNs } of this.#collector.loads[0].endedSince(this.#latest.atNs + 1n)) {
      if (outcome !== 'ok') continue
      const [atNs, previous] = [BigInt(doneNs), this.#latest.node]
      this.#latest = { node: node ?? previous, atNs }
      if (node === null) continue
      if (node !== previous && sinceMs(this.#answeredNs.get(node) ?? 0n, atNs) > absenceMs)
        void this.#collector.note('server', `${node} answers`, {}, atNs)
      this.#answeredNs.set(node, atNs)
    }
  }

  /** When a VPN drops, the default route replaces it. A new route therefore counts only once an operation succeeds. */
  async #checkRoute(): Promise<void> {
    if (this.#route === null) return
    const [isIntact, nowNs] = [(await sourceOf(this.#route.address)) === this.#route.source, `${monotonicNs()}`]
    if (this.#current === null) {
      if (isIntact) return
      this.#current = { part: 'machine', kind: 'offline', fromNs: nowNs, toNs: nowNs, ms: 0 }
      this.offline.push(this.#current)
    }
    const fromNs = BigInt(this.#current.fromNs)
    this.#current.toNs = nowNs
    this.#current.ms = sinceMs(fromNs, nowNs)
    if (!isIntact && this.#latest.atNs < fromNs) return
    this.#current = null
    if (!isIntact) this.#route = null
  }
}
