// Reads the errors and the traffic of every service, and keeps the load running while the recovery of one is in doubt.
import { exitsOf } from '#harness/measure/history/exits.ts'
import { findAffectedServices, serviceRecoveryLimitMs } from '#harness/measure/services/services.ts'
import { watchedServicesOf } from '#harness/registry.ts'
import type { Evidence } from '#schema/evidence.ts'
import { sinceMs, spanSince } from '#schema/nanoseconds.ts'
import type { Runbook } from '#schema/runbook.ts'
import { type Service, type Target, targetName } from '#schema/service.ts'
import type { ObservedService } from '#schema/service-recovery.ts'
import type { Site } from '#schema/sites.ts'
import type { TimelineEvent } from '#schema/timeline.ts'
import { loadClients } from '#schema/traffic.ts'
import type { Redact } from '#util/secrets.ts'
import { waitUntil } from '#util/wait.ts'
import { readClockOffset } from '#world/host-clocks.ts'
import { listServices } from '#world/registry.ts'
import { type ContainerWorld, hasContainers, type RunningWorld } from '#world/running-world.ts'
import { ErrorLog } from '../collect/error-log.ts'
import { TrafficLog } from '../collect/traffic-log.ts'
import type { Note } from '../progress.ts'

/** The time before the drill that is read, which shows what a service does periodically. */
const leadMs = 60_000
/** How long a symptom is watched beyond the recovery limit. A slow loop needs several rounds to show itself. */
const maxOvertimeMs = 30_000
/** A drill gets here only after its error-rate sample. A map usually waits for just one more reading of the traffic. */
const pollMs = { drill: 1000, map: 400 }
const readWithinMs = 20_000
/** Docker may not have stored the newest lines yet. */
const logDelayMs = 100

interface WatchScope {
  readonly runbook: Runbook
  readonly redact: Redact
  readonly originNs: bigint
  /** The hub's wall clock at `originNs`. */
  readonly originWallMs: number
}

/** The drill so far; see `ServiceEvidence`. */
export interface DrillCourse {
  readonly loadFromNs: bigint
  readonly disturbed: Readonly<Record<'fromNs' | 'toNs', bigint>> | null
  readonly lostRegions: readonly (Site | null)[]
  readonly isServing: boolean
  readonly events: () => readonly TimelineEvent[]
}

interface Source<Log extends ErrorLog | TrafficLog = ErrorLog | TrafficLog> {
  readonly container: Service
  readonly log: Log
  /** The start of the observation; null if the container was not running when the drill began. */
  readonly sinceMs: number | null
  readUntilMs: number
  hasGap: boolean
}

async function originOn(world: ContainerWorld, target: Target, { originWallMs }: WatchScope): Promise<number> {
  return originWallMs + (await readClockOffset(world, targetName(target))).wallOffsetMs
}

/** In ms from the origin, but no earlier than the logs are read. Null if the container is not running. */
async function readStartMs(world: ContainerWorld, target: Target, scope: WatchScope): Promise<number | null> {
  const [wallMs, originMs] = await Promise.all([world.runningSinceMs(target), originOn(world, target, scope)])
  return wallMs === null ? null : Math.max(-leadMs, Math.round(wallMs - originMs))
}

/** Call it before the first fault. Returns undefined unless the services are a user's own. Never rejects. */
export async function watchServices(world: RunningWorld, scope: WatchScope): Promise<ServiceWatch | undefined> {
  const services = watchedServicesOf(world.topology)
  if (services.length === 0 || !hasContainers(world)) return undefined
  const open = async (container: Service): Promise<Source<ErrorLog>> => {
    // The errors of an earlier process, which another drill may have broken, are not normal.
    const fromMs = await readStartMs(world, container, scope).catch(() => null)
    return { container, log: new ErrorLog(), sinceMs: fromMs, readUntilMs: fromMs ?? 0, hasGap: false }
  }
  return new ServiceWatch(world, scope, await Promise.all(services.map(open)))
}

export class ServiceWatch {
  /** As of the last reading. */
  evidence: Pick<Evidence, 'services' | 'traffic'> = {}
  readonly #world: ContainerWorld
  readonly #scope: WatchScope
  readonly #services: readonly Source<ErrorLog>[]
  readonly #pods: readonly Source<TrafficLog>[]

  constructor(world: ContainerWorld, scope: WatchScope, services: readonly Source<ErrorLog>[]) {
    this.#world = world
    this.#scope = scope
    this.#services = services
    this.#pods = listServices(world.topology)
      .filter(({ kind }) => kind === 'pod')
      .map((container) => ({ container, log: new TrafficLog(), sinceMs: null, readUntilMs: -leadMs, hasGap: false }))
  }

  /**
   * Reads until the recovery of every service is decided, or only once if requests still fail.
   * @throws Interrupted, or an error if the world's clock cannot be read
   */
  async settle(course: DrillCourse, signal: AbortSignal, note: Note): Promise<void> {
    const { runbook } = this.#scope
    const withinMs = serviceRecoveryLimitMs(runbook) + maxOvertimeMs
    const poll = async (): Promise<readonly string[]> => {
      await this.#read(course)
      if (!course.isServing) return []
      return findAffectedServices(runbook, this.evidence)
        .filter(({ state }) => state === 'undecided')
        .map(({ name }) => `watching whether ${name} recovers`)
    }
    await waitUntil(poll, withinMs, signal, note, runbook.map ? pollMs.map : pollMs.drill)
  }

  async #read({ loadFromNs, disturbed, lostRegions, isServing, events }: DrillCourse): Promise<void> {
    const { originNs, redact } = this.#scope
    const toMs = Math.round(sinceMs(originNs, await this.#world.wan.clockNs())) - logDelayMs
    await Promise.all([...this.#services, ...this.#pods].map((source) => this.#readLog(source, toMs)))
    const services = await Array.fromAsync(
      this.#services,
      async ({ container, log, hasGap, ...source }): Promise<ObservedService> => ({
        name: container.service,
        isMember: container.role === 'replica',
        product: container.product,
        isLost: lostRegions.includes(container.site),
        sinceMs: source.sinceMs,
        exits: await this.#readExits(container, events()),
        errors: hasGap ? null : log.summarize(redact),
      }),
    )
    const names = new Map(
      this.#pods.flatMap((pod) => [...pod.log.addresses].map((own) => [own, callerOf(pod)] as const)),
    )
    const observed = { fromMs: sinceMs(originNs, loadFromNs), toMs }
    this.evidence = {
      services: { services, observed, disturbed: disturbed && spanSince(originNs, disturbed), isServing },
      traffic: this.#pods.map((pod) => pod.log.summarize(callerOf(pod), names)),
    }
  }

  async #readExits(target: Target, events: readonly TimelineEvent[]): Promise<ObservedService['exits']> {
    const timesMs = exitsOf({ events })
      .filter(({ container }) => container === targetName(target))
      .map(({ atNs }) => Math.round(sinceMs(this.#scope.originNs, atNs)))
    if (timesMs.length === 0) return undefined
    return { timesMs, restartedMs: await readStartMs(this.#world, target, this.#scope) }
  }

  async #readLog(source: Source, toMs: number): Promise<void> {
    const { container, log, readUntilMs: fromMs } = source
    source.readUntilMs = toMs
    try {
      const originMs = Math.round(await originOn(this.#world, container, this.#scope))
      await this.#world.streamLog(container, {
        fromMs: originMs + fromMs,
        toMs: originMs + toMs,
        signal: AbortSignal.timeout(readWithinMs),
        onLine: (wallMs, text) => log.add(wallMs - originMs, text),
      })
    } catch {
      source.hasGap = true
    }
  }
}

/** The testbed's steering passes on the requests of the load clients. */
function callerOf({ container: { role, hostname } }: Source): string {
  return role === 'client' || role === 'steering' ? loadClients : hostname
}
