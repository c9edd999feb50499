// Models a region's capacity as a queue with a fixed service rate, so that an overload does not depend on the machine.
import type { FastifyInstance } from 'fastify'
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import { monotonicMs } from '#util/clock.ts'
import { pause } from '#util/wait.ts'

/** The longest wait in the queue. With shedding, it is well below the default timeout of a health check. */
const maxWaitMs = { queueing: 3000, shedding: 250 }

/**
 * Delays the app's requests to `capacity` per second, and fails those that find the queue full. Health checks wait in
 * the same queue, but use no capacity and are never rejected. Final reads (`no-cache`) bypass it.
 */
export function limitCapacity(
  app: FastifyInstance,
  { capacity, 'load-shedding': isShedding }: Pick<MultiWriterTopology, 'capacity' | 'load-shedding'>,
  clock = { monotonicMs, pause },
): void {
  if (capacity === undefined) return
  let emptyAtMs = 0
  app.addHook('preHandler', async ({ url, headers }) => {
    if (headers['cache-control'] === 'no-cache') return
    const nowMs = clock.monotonicMs()
    const waitMs = Math.max(0, emptyAtMs - nowMs)
    if (!url.startsWith('/healthz')) {
      if (waitMs > maxWaitMs[isShedding ? 'shedding' : 'queueing']) throw new Error('the region is overloaded')
      emptyAtMs = nowMs + waitMs + 1000 / capacity
    }
    if (waitMs > 0) await clock.pause(waitMs)
  })
}
