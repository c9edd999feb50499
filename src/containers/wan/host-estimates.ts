// Estimates each remote host's delay and clock offset with NTP's on-wire protocol and clock filter (RFC 5905, sections 8
// and 10). The exchanges take the same path as the world's packets.
import { createSocket } from 'node:dgram'
import { z } from 'zod'
import { clockRequestIntervalMs, type HostEstimate, type TransitNetwork } from '#schema/topology/hosts.ts'
import { ports } from '#schema/topology/sites.ts'
import { cpuTimes } from '#schema/world/wan.ts'
import { monotonicMs } from '#util/clock.ts'
import { repeat } from '#util/repeat.ts'
import { parseJson } from '#util/parse-json.ts'

/** `originMs` echoes the request's time. The others are the host's, and `wallMs` is read together with `receivedMs`. */
const clockResponse = z.object({
  originMs: z.number(),
  receivedMs: z.number(),
  sentMs: z.number(),
  wallMs: z.number(),
  cpuTimes,
})
export type ClockResponse = z.infer<typeof clockResponse>

/**
 * A host counts as unreachable after this many unanswered requests. Requests are counted instead of time, so that a
 * stall of the WAN itself, which then sends none, is not taken for an outage.
 */
const outageRequests = 6
/**
 * How long samples are kept. The estimate is their minimum, so an increase of the real delay is noticed after this
 * time.
 */
const windowMs = 10_000
/** Assumed limit on the difference between two clocks' rates; quartz oscillators are specified to ±50 ppm. */
const maxDrift = 100e-6

type Sample = Readonly<{ atMs: number; roundTripMs: number; offsetMs: number; response: ClockResponse }>

const errorAt = (nowMs: number, { roundTripMs, atMs }: Sample): number => roundTripMs / 2 + (nowMs - atMs) * maxDrift

/** Pure. Times are on the hub's monotonic clock. */
export class ClockFilter {
  #samples: readonly Sample[] = []
  #unanswered = 0
  #outage: HostEstimate['outage']

  /** Counts a request and returns its payload. */
  request(nowMs: number): string {
    const last = this.#samples.at(-1)
    if (last && this.#unanswered >= outageRequests) this.#outage = { fromMs: last.atMs, toMs: nowMs }
    this.#unanswered += 1
    return String(nowMs)
  }

  add(response: ClockResponse, atMs: number): void {
    this.#unanswered = 0
    const [outMs, backMs] = [response.receivedMs - response.originMs, atMs - response.sentMs]
    const sample = { atMs, roundTripMs: outMs + backMs, offsetMs: (outMs - backMs) / 2, response }
    // Discard the old samples whose offset contradicts the new one, because they were taken before a reboot.
    const agrees = (old: Sample): boolean =>
      Math.abs(old.offsetMs - sample.offsetMs) <= errorAt(atMs, old) + errorAt(atMs, sample)
    this.#samples = [...this.#samples.filter((old) => atMs - old.atMs < windowMs && agrees(old)), sample]
  }

  /** Requires a sample. @param wallMs the hub's wall clock at `nowMs` */
  estimate(nowMs: number, wallMs: number): HostEstimate {
    const best = this.#samples.reduce((one, other) => (errorAt(nowMs, one) < errorAt(nowMs, other) ? one : other))
    const { atMs, response } = this.#samples.at(-1)!
    return {
      roundTripMs: Math.min(...this.#samples.map(({ roundTripMs }) => roundTripMs)),
      offsetNs: BigInt(Math.round(best.offsetMs * 1e6)).toString(),
      wallOffsetMs: response.wallMs - response.receivedMs + best.offsetMs - (wallMs - nowMs),
      errorMs: errorAt(nowMs, best),
      cpuTimes: response.cpuTimes,
      silentMs: nowMs - atMs,
      outage: this.#outage,
    }
  }
}

/**
 * @param onDelay receives an uplink's index and its one-way delay after each exchange
 * @returns a function that gives the current estimates by host name
 */
export function measureHosts(
  { wan, uplinks }: TransitNetwork,
  onDelay: (index: number, delayMs: number) => void,
): () => Record<string, HostEstimate> {
  const filters = new Map<string, ClockFilter>()
  for (const [index, { host, address }] of uplinks.entries()) {
    const filter = new ClockFilter()
    const socket = createSocket('udp4', (datagram) => {
      const nowMs = monotonicMs()
      const response = clockResponse.safeParse(parseJson(datagram.toString())).data
      if (response === undefined) return
      filter.add(response, nowMs)
      filters.set(host, filter)
      onDelay(index, filter.estimate(nowMs, Date.now()).roundTripMs / 2)
    })
    // An ICMP error means that the uplink is down, which shows as silence.
    socket.on('error', () => {})
    socket.bind(0, wan).connect(ports.uplink, address, () => {
      repeat({ everyMs: clockRequestIntervalMs }, () => socket.send(filter.request(monotonicMs())))
    })
  }
  return () =>
    Object.fromEntries([...filters].map(([host, filter]) => [host, filter.estimate(monotonicMs(), Date.now())]))
}
