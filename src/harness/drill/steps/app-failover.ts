// Follows the apps through an emulated database failover. Its heal would close the connections that it broke, and so
// repair the apps. Unless a step heals it, it therefore lasts until the load has ended.
import type { AppConnections } from '#schema/database-failover.ts'
import type { FaultRecord } from '#schema/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { appRecoveryLimitMs } from '#schema/runbook.ts'
import type { TimelineEvent } from '#schema/timeline.ts'
import { formatCount } from '#schema/values.ts'
import { waitUntil } from '#util/wait.ts'
import type { Collector } from '../collect/collector.ts'
import type { Note } from '../progress.ts'
import { ConnectionDeadlines } from './connection-deadlines.ts'
import type { LiveFaults } from './live-faults.ts'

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

/** Waits until the apps have given up their broken connections, or have had enough time. @throws Interrupted */
export async function waitForConnections(collector: Collector, faults: LiveFaults, signal: AbortSignal, note: Note) {
  const failover = faults.failover!
  const dueMs = appRecoveryLimitMs(collector.loads[0].runbook.objectives) + marginMs
  const deadlines = new ConnectionDeadlines(dueMs)
  const poll = async (): Promise<readonly string[]> => {
    const atMs = sinceMs(BigInt(failover.availableNs!), (await collector.clock.now()).atNs)
    const connections = (await faults.preview(failover.id).catch(() => undefined))?.connections
    if (describeExit(collector.events, failover) !== null) return []
    if (connections !== undefined && deadlines.isMissed(connections, atMs)) {
      faults.keepPreview(failover.id, { connections })
      return []
    }
    return atMs > 2 * dueMs ? [] : [describeHeldConnections(connections) ?? []].flat()
  }
  await waitUntil(poll, Infinity, signal, note, pollMs)
}
