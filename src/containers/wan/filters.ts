// Selects packets by address and port, for faults between services. Each filter has a link of its own, which a packet
// crosses before the link between its sites. The main thread writes the filters, and the data plane reads them.
import { discardPort, filterProbePort, maxFilterAddresses, type PacketFilter } from '#schema/world/wan.ts'
import { parseAddress } from '#util/ipv4-address.ts'
import { ipv4 } from './ipv4.ts'

export const filterCount = 16
/** Offsets in a filter's 32-bit words. `probes` and `traffic` count the matching packets. */
const fields = { isActive: 0, port: 1, probes: 2, traffic: 3, from: 4, to: 4 + maxFilterAddresses } as const
const width = fields.to + maxFilterAddresses
export const filterBytes = filterCount * width * 4
const tcpAndUdp = [6, 17]

export class Filter {
  readonly #words: Uint32Array

  constructor(memory: SharedArrayBuffer, index: number) {
    this.#words = new Uint32Array(memory, index * width * 4, width)
  }

  activate({ from, to, port = 0 }: PacketFilter): void {
    this.#words.fill(0)
    this.#words[fields.port] = port
    this.#words.set(from.map(parseAddress), fields.from)
    this.#words.set(to.map(parseAddress), fields.to)
    Atomics.store(this.#words, fields.isActive, 1)
  }

  deactivate(): void {
    Atomics.store(this.#words, fields.isActive, 0)
  }

  counts(): { readonly probes: number; readonly traffic: number } {
    return { probes: this.#words[fields.probes]!, traffic: this.#words[fields.traffic]! }
  }

  /** Tests the IPv4 packet at `at`, and counts it if it matches. The probes of other faults never match. */
  select(view: DataView, at: number): boolean {
    const words = this.#words
    if (words[fields.isActive] === 0) return false
    if (!words.subarray(fields.from, fields.to).includes(view.getUint32(at + ipv4.source))) return false
    if (!words.includes(view.getUint32(at + ipv4.destination), fields.to)) return false
    const [ports, port] = [portsOf(view, at), words[fields.port]!]
    if (ports.includes(filterProbePort)) words[fields.probes]! += 1
    else if (ports.includes(discardPort) || (port !== 0 && !ports.includes(port))) return false
    else if (ports.length > 0) words[fields.traffic]! += 1
    return true
  }
}

/** Only the first fragment of a packet has ports. */
function portsOf(view: DataView, at: number): readonly number[] {
  const fragmentOffset = view.getUint16(at + ipv4.fragment) & 0x1fff
  if (fragmentOffset > 0 || !tcpAndUdp.includes(view.getUint8(at + ipv4.protocol))) return []
  const payload = at + (view.getUint8(at) & 15) * 4
  return [view.getUint16(payload), view.getUint16(payload + 2)]
}
