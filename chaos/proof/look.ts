// Looks at a world once, for all faults in force together: the containers, the WAN, and what Docker has done with them since the last
// look, on the WAN's clock.
import type { WanSnapshot } from '#protocol/wan-snapshot.ts'
import type { DockerEvent, EventStream, RunningWorld } from '#world/running-world.ts'
import type { ContainerEvent, Sight } from './sight.ts'
import { nameOf } from './targets.ts'
import { readSnapshot } from '#world/view/wan-calls.ts'

const timeoutMs = 3000

/** The WAN's clocks, and the harness's own at the same moment. */
interface Clocks {
  readonly ns: bigint
  readonly wallMs: number
  readonly atMs: number
}

/** Of two readings a second or some apart: more than this, and somebody has set the wall clock. */
const stepMs = 50
/** A stream that is reopened tells the last events again. */
const mostRemembered = 500
/** Docker's container list can lag behind its events, so a change is followed by more than one listing. */
const listingsPerChange = 2
/** Listing is expensive for dockerd. Without events, one list serves this many further checks. */
const maxListReuses = 9
/** Events that only invalidate the container list. */
const listOnlyActions: ReadonlySet<string> = new Set(['connect', 'disconnect', 'destroy'])

export class Lookout {
  readonly #world: RunningWorld
  #stream: EventStream | null = null
  #opening: Promise<void> | null = null
  /** Not yet told in a sight. */
  readonly #received: DockerEvent[] = []
  readonly #known = new Set<string>()
  #lastReceivedMs: number | null = null
  #clocks: Clocks | null = null
  #wallStepped = false
  #lastNs = 0n
  #isClosed = false
  #containers: Sight['containers'] = null
  #listingsDue = 0
  #listReuses = 0

  constructor(world: RunningWorld) {
    this.#world = world
  }

  /** Begins to follow Docker's events. @throws Error if Docker or the WAN does not answer, or this is closed */
  open(): Promise<void> {
    if (this.#stream !== null) return Promise.resolve()
    this.#opening ??= this.#open().finally(() => {
      this.#opening = null
    })
    return this.#opening
  }

  async #open(): Promise<void> {
    if (this.#isClosed) throw closed()
    this.#clocks ??= clocksOf(await readSnapshot(this.#world))
    this.#lastReceivedMs ??= this.#clocks.wallMs
    // What happened while nobody listened is told now.
    const opened = this.#world.events(this.#lastReceivedMs, (event) => this.#receive(event))
    const stream = await inTime(opened).catch((error: unknown) => {
      opened.then((late) => late.close()).catch(() => {})
      throw error
    })
    if (this.#isClosed) {
      stream.close()
      throw closed()
    }
    this.#stream = stream
    this.invalidate()
    void this.#untilClosed(stream)
  }

  async #untilClosed(stream: EventStream): Promise<void> {
    await stream.closed
    if (this.#stream === stream) this.#stream = null
  }

  /** For good: a stream that a look under way were to reopen would keep this process alive for ever. */
  close(): void {
    this.#isClosed = true
    this.#stream?.close()
    this.#stream = null
  }

  /** Makes the next checks list the containers again. */
  invalidate(): void {
    this.#listingsDue = listingsPerChange
  }

  /** Never rejects: what could not be seen is null in it. */
  async look(): Promise<Sight> {
    // Without the stream a short undoing may be missed, so such a look shows nothing of containers.
    const receives = await this.open().then(
      () => true,
      () => false,
    )
    const containers = receives ? await this.#listContainers() : null
    // Take the events first, so that the snapshot contains the ledger entry or request that caused each of them.
    const received = this.#received.splice(0)
    const wan = await readSnapshot(this.#world).catch(() => null)
    if (wan !== null) this.#setClocks(clocksOf(wan))
    const atNs = wan === null ? this.#guessNs() : BigInt(wan.links.atNs)
    const events = received.map((event) => this.#dated(event, atNs))
    this.#lastNs = atNs
    return { atNs, containers, wan, events, ledger: wan?.ledger ?? null, provisioner: wan?.provisioner ?? null }
  }

  async #listContainers(): Promise<Sight['containers']> {
    if (this.#containers !== null && this.#listingsDue === 0 && this.#listReuses < maxListReuses) {
      this.#listReuses += 1
      return this.#containers
    }
    this.#listingsDue = Math.max(0, this.#listingsDue - 1)
    this.#listReuses = 0
    const facts = await inTime(this.#world.containers()).catch(() => null)
    this.#containers = facts === null ? null : new Map(facts.map((each) => [nameOf(each), each]))
    return this.#containers
  }

  #receive(event: DockerEvent): void {
    this.invalidate()
    if (listOnlyActions.has(event.action)) return
    const key = `${nameOf(event)} ${event.action} ${event.wallMs}`
    if (this.#known.has(key)) return
    this.#known.add(key)
    const [oldest] = this.#known
    if (this.#known.size > mostRemembered && oldest !== undefined) this.#known.delete(oldest)
    this.#lastReceivedMs = event.wallMs
    this.#received.push(event)
  }

  /** Docker tells wall time. Where somebody has set that clock it is only known that it was after the last look. */
  #dated(event: DockerEvent, nowNs: bigint): ContainerEvent {
    const agoMs = this.#clocks === null ? 0 : this.#clocks.wallMs - event.wallMs
    const told = (this.#clocks?.ns ?? nowNs) - BigInt(Math.round(agoMs * 1e6))
    const latest = told > nowNs ? nowNs : told
    const atNs = this.#wallStepped && latest < this.#lastNs ? this.#lastNs : latest
    const betweenNs = this.#wallStepped ? ([this.#lastNs, nowNs] as const) : ([atNs, atNs] as const)
    return { name: nameOf(event), action: event.action, signal: event.signal ?? null, atNs, betweenNs }
  }

  #setClocks(clocks: Clocks): void {
    const before = this.#clocks
    const passedMs = before === null ? 0 : Number(clocks.ns - before.ns) / 1e6
    this.#wallStepped = before !== null && Math.abs(clocks.wallMs - before.wallMs - passedMs) > stepMs
    this.#clocks = clocks
  }

  /** The WAN's clock goes on while it is dead: it is its kernel's. */
  #guessNs(): bigint {
    if (this.#clocks === null) return 0n
    return this.#clocks.ns + BigInt(Math.round((performance.now() - this.#clocks.atMs) * 1e6))
  }
}

function clocksOf({ links, wallMs }: WanSnapshot): Clocks {
  return { ns: BigInt(links.atNs), wallMs, atMs: performance.now() }
}

const closed = (): Error => new Error('nobody listens to Docker any more')

/** Docker's calls have longer limits of their own. @throws Error after 3 s */
async function inTime<Value>(work: Promise<Value>): Promise<Value> {
  const late = Promise.withResolvers<never>()
  const timer = setTimeout(() => late.reject(new Error(`Docker did not answer within ${timeoutMs} ms`)), timeoutMs)
  try {
    return await Promise.race([work, late.promise])
  } finally {
    clearTimeout(timer)
  }
}
