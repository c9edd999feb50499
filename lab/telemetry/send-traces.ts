// Builds and sends the traces of a finished drill from its files.
import { join } from 'node:path'
import type { Journal } from '#protocol/journal.ts'
import { type TimelineEvent, timelineEvent } from '#protocol/timeline.ts'
import { readJournal } from '#harness/report/past-drill.ts'
import { readLines } from '#harness/report/read-lines.ts'
import { stackOf } from '#harness/registry.ts'
import { drillSpan, failoverSpans } from './drill-spans.ts'
import { exportSpans } from './export-spans.ts'
import type { SpanPlan } from './span-plan.ts'

/** Returns one trace for the drill and one per failover or switchover. @throws Error if the journal has no `originNs` */
export function tracesOf(
  journal: Journal,
  events: readonly TimelineEvent[],
  spansOfFailovers = failoverSpans,
): { readonly plans: readonly SpanPlan[]; readonly offsetNs: bigint } {
  if (journal.originNs === undefined)
    throw new Error('the journal has no originNs, so its times cannot be converted to wall time')
  const originNs = BigInt(journal.originNs)
  const inOrder = events.toSorted((left, right) => Number(BigInt(left.atNs) - BigInt(right.atNs)))
  return {
    plans: [drillSpan(journal, inOrder, originNs), ...spansOfFailovers(journal, inOrder)],
    offsetNs: BigInt(Date.parse(journal.startedAt)) * 1_000_000n - originNs,
  }
}

/**
 * Never rejects, because an unavailable receiver must not fail a drill.
 * @param folder the drill's folder
 * @returns a one-line status message
 */
export async function sendTraces(folder: string, endpoint: string): Promise<string> {
  const shown = withoutPassword(endpoint)
  try {
    const journal = await readJournal(folder)
    const events = await Array.fromAsync(readLines(join(folder, 'timeline.ndjson'), timelineEvent))
    const observer = await stackOf(journal.topology).observer?.()
    const { plans, offsetNs } = tracesOf(journal, events, observer?.failoverSpans)
    const count = await exportSpans(plans, { endpoint, offsetNs })
    return `traces: ${count} spans in ${plans.length} traces sent to ${shown}`
  } catch (error) {
    const [why] = (error instanceof Error ? reasonOf(error) : String(error)).split('\n')
    return `traces: not sent to ${shown}: ${why}. Send them later with ./firedrill report --otlp ${shown}`
  }
}

/** Strips credentials from a URL, so that they do not appear in CI logs. */
function withoutPassword(address: string): string {
  const url = new URL(address)
  if (url.username === '' && url.password === '') return address
  url.username = ''
  url.password = ''
  return url.href
}

/** Node's connection errors can have a code but an empty message. */
function reasonOf(error: NodeJS.ErrnoException): string {
  return error.message === '' ? (error.code ?? error.name) : error.message
}
