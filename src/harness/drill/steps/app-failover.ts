// Follows the apps through an emulated database failover. Its heal would close the connections that it broke, and so
// repair the apps. Unless a step heals it, it therefore lasts until the load has ended.
import type { AppConnections } from '#schema/database-failover.ts'
import type { Evidence } from '#schema/evidence.ts'
import type { FaultRecord } from '#schema/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { appRecoveryLimitMs } from '#schema/runbook.ts'
import type { TimelineEvent } from '#schema/timeline.ts'
import { formatCount } from '#schema/values.ts'
import { waitUntil } from '#util/wait.ts'
import { policy } from '#harness/policy.ts'
import type { Collector } from '../collect/collector.ts'
import type { Note } from '../progress.ts'
import type { AwaitedEvents } from './awaited-events.ts'
import { ConnectionDeadlines } from './connection-deadlines.ts'
import type { LiveFaults } from './live-faults.ts'
import { describeOutagesSince, unmetRecoveryConditions } from './steadiness.ts'

/** The apps' sockets show when no broken connection is left, so they need less watching than members that return. */
const minWatchMs = 5000
const pollMs = 500
/** An outage must exceed the limit by this much, so that the result is certain at any load. */
const marginMs = 1000

/** Null if the apps hold no connection from before the failover. */
export function describeHeldConnections(connections: AppConnections | undefined): string | null {
  if (connections === undefined) return 'the connections could not be counted'
  if (connections.isServerFull) return 'the database had no free connection'
  const count = connections.hung + connections.connecting + connections.active + connections.idle
  return count === 0 ? null : `${formatCount(count, 'broken connection')} remained`
}

export function describeExit(events: readonly TimelineEvent[], { firstNs }: FaultRecord): string | null {
  const exit = events.find(({ kind, atNs }) => kind === 'container-died' && BigInt(atNs) >= BigInt(firstNs))
  return exit === undefined ? null : `${String(exit.detail?.['container'])} exited`
}

/** Replaces two waits of `AwaitedEvents` while an emulated failover is active. It never judges the result. */
export class FailoverWaits {
  readonly #collector: Collector
  readonly #events: AwaitedEvents
  readonly #faults: LiveFaults
  #hasGivenUp = false

  constructor(collector: Collector, events: AwaitedEvents, faults: LiveFaults) {
    this.#collector = collector
    this.#events = events
    this.#faults = faults
  }

  /** Waits until the result of `app-recovery` is decided. `withinMs` applies only beyond its limit. @throws Interrupted */
  async holdUntilRecovered(withinMs: number, signal: AbortSignal, note: Note): Promise<void> {
    const failover = this.#faults.failover!
    const { objectives, load } = this.#collector.loads[0].runbook
    const limitMs = appRecoveryLimitMs(objectives)
    const backNs = BigInt(failover.availableNs!)
    const elapsedMs = async (): Promise<number> => sinceMs(backNs, (await this.#collector.clock.now()).atNs)
    const dueMs = limitMs + marginMs
    const deadlines = new ConnectionDeadlines(dueMs)
    let unmet: readonly string[] = []
    let connections: AppConnections | undefined
    let countedAtMs = 0
    const poll = async (): Promise<readonly string[]> => {
      unmet = await this.#events.missingForSteadyState(backNs, unmetRecoveryConditions)
      const nowMs = await elapsedMs()
      // Counting is costly, and decides nothing while requests fail within the limit.
      if (unmet.length > 0 && nowMs < dueMs) return unmet
      countedAtMs = nowMs
      connections = (await this.#faults.preview(failover.id).catch(() => undefined))?.connections
      const held = describeHeldConnections(connections)
      return held === null ? unmet : [...unmet, held]
    }
    const isMissed = async (): Promise<boolean> => {
      if (describeExit(this.#collector.events, failover) !== null) return (await elapsedMs()) > policy.windowMs
      if (connections !== undefined && deadlines.isMissed(connections, countedAtMs)) {
        this.#faults.keepPreview(failover.id, { connections })
        unmet = [...unmet, describeHeldConnections(connections)!]
        return true
      }
      // Unless a read-only connection proves the defect, a near miss gets its exact time.
      if (unmet.length === 0 || countedAtMs < dueMs + (connections?.active ? 0 : load.timeout)) return false
      return this.#hasOverdueOutage()
    }
    await waitUntil(poll, Math.max(withinMs, dueMs + load.timeout + policy.windowMs), signal, note, pollMs, isMissed)
    this.#hasGivenUp = unmet.length > 0
    note(this.#hasGivenUp ? `not recovered: ${unmet.join('; ')}` : 'requests succeed')
  }

  async #hasOverdueOutage(): Promise<boolean> {
    const dueMs = appRecoveryLimitMs(this.#collector.loads[0].runbook.objectives) + marginMs
    const dueNs = BigInt(this.#faults.failover!.availableNs!) + BigInt(Math.round(dueMs * 1e6))
    return (await this.#events.missingForSteadyState(dueNs, describeOutagesSince)).length > 0
  }

  /** Apps that have not recovered would never complete the sample. */
  async waitForSample(changesNs: readonly bigint[], signal: AbortSignal, note: Note): Promise<Evidence> {
    if (this.#hasGivenUp) return {}
    const backNs = BigInt(this.#faults.failover!.availableNs!)
    const isOnlyChange = changesNs.length === 1
    const options = { minMs: minWatchMs, isHopeless: () => this.#hasOverdueOutage() }
    return this.#events.waitForSample([...changesNs, backNs], signal, note, isOnlyChange ? options : {})
  }
}
