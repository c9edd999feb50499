// Heartbeat datagrams. One carries the heartbeats of all data sets of a process: the array [header, ...reports], signed with the
// control token.
import { createSocket, type Socket } from 'node:dgram'
import { heartbeat, type AgentHeartbeat, type Heartbeat, type ControllerHeartbeat } from '../reference/heartbeat.ts'
import { hybridClock } from '#util/hybrid-clock.ts'
import { signDatagram, verifyDatagram } from '#util/signed-datagram.ts'

/** The fields that all heartbeats in a datagram share. */
export type HeartbeatHeader = Pick<Heartbeat, 'from' | 'region' | 'incarnation' | 'seq' | 'hybrid'>
/** The fields of one data set. */
export type HeartbeatReport =
  | Omit<ControllerHeartbeat, keyof HeartbeatHeader>
  | (Omit<AgentHeartbeat, keyof HeartbeatHeader | 'status'> & {
      status: Omit<AgentHeartbeat['status'], keyof HeartbeatHeader>
    })

/** Small enough to avoid IP fragmentation, which would make heartbeat loss more likely. */
export const maxDatagramBytes = 1400

/**
 * @returns one datagram, or several if the reports together exceed `maxDatagramBytes`
 * @throws RangeError if a single report does not fit
 */
export function encodeHeartbeats(header: HeartbeatHeader, reports: readonly HeartbeatReport[], key: string): Buffer[] {
  const datagram = signDatagram([header, ...reports], key)
  const bytes = datagram.length
  if (bytes <= maxDatagramBytes) return [datagram]
  if (reports.length <= 1)
    throw new RangeError(`a heartbeat of ${bytes} bytes exceeds the limit of ${maxDatagramBytes} bytes`)
  const half = Math.ceil(reports.length / 2)
  return [reports.slice(0, half), reports.slice(half)].flatMap((part) => encodeHeartbeats(header, part, key))
}

/** Returns the heartbeats in a datagram, or none if it is malformed or not signed with `key`. The receiver checks their order. */
export function decodeHeartbeats(datagram: Buffer, key: string): Heartbeat[] {
  const body = verifyDatagram(datagram, key)
  if (body === null) return []
  try {
    const [header, ...reports] = body as [HeartbeatHeader, ...HeartbeatReport[]]
    return reports.map((report) => {
      if ('status' in report) Object.assign(report.status, { region: header.region, incarnation: header.incarnation })
      return heartbeat.parse(Object.assign(report, header))
    })
  } catch {
    return []
  }
}

export interface SenderOptions {
  readonly sender: Pick<HeartbeatHeader, 'from' | 'region' | 'incarnation'>
  /** IPv4 addresses, not names: a slow resolver must not delay a heartbeat. */
  readonly addresses: readonly string[]
  readonly port: number
  readonly key: string
}

/** Sends the heartbeats of a process. Reports from the same synchronous run share a datagram; the latest of each data set wins. */
export class HeartbeatSender {
  readonly #socket: Socket = createSocket({ type: 'udp4', lookup: (address, _, found) => found(null, address, 4) })
  readonly #options: SenderOptions
  readonly #pending = new Map<string, HeartbeatReport>()
  #seq = 0

  constructor(options: SenderOptions) {
    this.#options = options
    // An unreachable peer must not end the process.
    this.#socket.on('error', () => undefined).unref()
  }

  send(report: HeartbeatReport): void {
    if (this.#pending.size === 0) queueMicrotask(() => this.#flush())
    this.#pending.set(report.dataSet, report)
  }

  #flush(): void {
    const { sender, addresses, port, key } = this.#options
    const reports = [...this.#pending.values()]
    this.#pending.clear()
    this.#seq += 1
    for (const datagram of encodeHeartbeats({ ...sender, seq: this.#seq, hybrid: hybridClock.next() }, reports, key))
      for (const address of addresses) this.#socket.send(datagram, port, address)
  }
}
