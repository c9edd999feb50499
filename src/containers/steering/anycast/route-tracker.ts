// Follows the kernel's route to the service address, and counts the TCP connections that each move breaks.
import type { Site } from '#schema/topology/sites.ts'
import { anycastAddress } from '#schema/steering/agent.ts'
import { type Speaker, tunnelName } from './peering.ts'

/** The notation of /proc/net on a little-endian machine. */
const addressInHex = Buffer.from(anycastAddress.split('.').map(Number).toReversed()).toString('hex').toUpperCase()
const tcpEstablished = '01'

type TableReader = (table: 'route' | 'tcp') => string
type RouteMove = Readonly<{ from: Site | null; to: Site | null; brokenConnections: number }>

export class RouteTracker {
  nextHop: Speaker | undefined
  readonly #peers: readonly Speaker[]
  readonly #read: TableReader
  /**
   * The socket inodes of the connections that were already counted as broken. They must not be counted again: after a
   * move, an idle connection remains established until it sends a packet and is reset.
   */
  #counted = new Set<string | undefined>()

  /** @param read returns a file of /proc/net; see proc_net(5) */
  constructor(peers: readonly Speaker[], read: TableReader) {
    this.#peers = peers
    this.#read = read
  }

  /** Returns null if the route is unchanged. Call it within a round trip of a change, before the first reset arrives. */
  update(): RouteMove | null {
    const device = this.#rows('route').find((row) => row[1] === addressInHex)?.[0]
    const from = this.nextHop
    this.nextHop = this.#peers.find((peer) => tunnelName(peer) === device)
    if (this.nextHop === from) return null
    const inodes = this.#established()
    const brokenConnections = from === undefined ? 0 : inodes.difference(this.#counted).size
    if (from !== undefined) this.#counted = inodes
    return { from: from?.site ?? null, to: this.nextHop?.site ?? null, brokenConnections }
  }

  /** The broken connections that the client has not yet used or closed. Each will fail one request. */
  countStillOpen(): number {
    return this.#established().intersection(this.#counted).size
  }

  #established(): Set<string | undefined> {
    const sockets = this.#rows('tcp').filter((row) => row[2]?.startsWith(addressInHex) && row[3] === tcpEstablished)
    return new Set(sockets.map((row) => row[9]))
  }

  #rows(table: 'route' | 'tcp'): string[][] {
    return Array.from(this.#read(table).split('\n'), (line) => line.trim().split(/\s+/))
  }
}
