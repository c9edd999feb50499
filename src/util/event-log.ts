// Logs a process's observations and decisions, and keeps the latest in memory for GET /events?from=N.
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import type { Site } from '#schema/topology/sites.ts'
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { monotonicNs } from './clock.ts'
import { hybridClock } from './hybrid-clock.ts'
import type { Log } from './log.ts'
import { expectShape } from './malformed.ts'
import { ConditionVariable } from './condition-variable.ts'

/** The most events that are kept. Dropping older ones does not change the indices of the remaining ones. */
const maxEvents = 20_000

const eventsQuery = z.object({
  from: z.coerce.number().int().nonnegative().default(0),
  waitMs: z.coerce.number().min(0).max(60_000).default(0),
})

export class EventLog {
  readonly #source: TimelineEvent['source']
  readonly #site: Site
  readonly #dataSet: string | undefined
  readonly #log: Log
  readonly #events: TimelineEvent[] = []
  readonly #waiting = new ConditionVariable()
  #dropped = 0

  constructor(source: TimelineEvent['source'], site: Site, dataSet: string | undefined, log: Log) {
    this.#source = source
    this.#site = site
    this.#dataSet = dataSet
    this.#log = log
  }

  /** @param reason one sentence that gives the observation and the resulting decision */
  add(kind: string, epoch: number | undefined, reason: string, detail?: Readonly<Record<string, unknown>>): void {
    this.#events.push({
      atNs: monotonicNs().toString(),
      hybrid: hybridClock.next(),
      source: this.#source,
      site: this.#site,
      kind,
      dataSet: this.#dataSet,
      reason,
      ...(epoch === undefined ? {} : { epoch }),
      ...(detail === undefined ? {} : { detail }),
    })
    if (this.#events.length > maxEvents) {
      this.#events.shift()
      this.#dropped += 1
    }
    this.#log.info({ kind, epoch, ...detail }, reason)
    this.#waiting.wake()
  }

  /**
   * Waits up to `withinMs` for event `index`. Returns at once if the event exists, or if `index` is beyond the next
   * event's, which happens after this process has restarted.
   */
  waitFor(index: number, withinMs: number): Promise<void> {
    return this.#waiting.until(() => this.#dropped + this.#events.length !== index, withinMs)
  }

  /** The retained events from `index` onwards, and the index of the next event. */
  from(index: number): { readonly next: number; readonly events: readonly TimelineEvent[] } {
    return {
      next: this.#dropped + this.#events.length,
      events: this.#events.slice(Math.max(0, index - this.#dropped)),
    }
  }
}

export function addEventsRoute(server: FastifyInstance, events: EventLog): void {
  server.get('/events', async (request, reply) => {
    const { from, waitMs } = expectShape(eventsQuery, request.query)
    await events.waitFor(from, waitMs)
    return reply.send(events.from(from))
  })
}
