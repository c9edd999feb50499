// Prometheus metrics of the gate.
import { Counter, Gauge, Histogram, Registry } from 'prom-client'
import type { BusReply } from '#services/shared/reference/bus.ts'

export interface Metrics {
  readonly registry: Registry
  readonly writes: Counter<'outcome'>
  readonly reads: Counter<'source'>
  readonly writeSeconds: Histogram
}

/** @param sources evaluated on every scrape */
export function createMetrics(sources: {
  readonly bus: () => Promise<BusReply>
  readonly epoch: () => number
  readonly ready: () => boolean
}): Metrics {
  const registry = new Registry()
  const registers = [registry]
  const gauge = (name: string, help: string, value: () => number): void => {
    const metric: Gauge = new Gauge({ name, help, registers, collect: () => metric.set(value()) })
  }
  gauge('firedrill_epoch', 'Highest epoch known to the gate.', sources.epoch)
  gauge('firedrill_ready_for_writes', '1 if /readyz?for=writes returns 200.', () => Number(sources.ready()))
  const redisMemory: Gauge<'kind'> = new Gauge({
    name: 'firedrill_redis_memory_bytes',
    help: "Memory usage and limit of the region's Redis. The projection stops when the limit is reached.",
    labelNames: ['kind'],
    registers,
    collect: async () => {
      const memory = (await sources.bus()).projection?.memory
      redisMemory.reset()
      if (memory === undefined) return
      redisMemory.set({ kind: 'used' }, memory.usedBytes)
      redisMemory.set({ kind: 'limit' }, memory.limitBytes)
    },
  })
  const events: Gauge<'state'> = new Gauge({
    name: 'firedrill_events',
    help: 'Events in this region by state, for the consumer (delivered, duplicates, refused, applied, distinct) and the relay (sent, unconfirmed, done).',
    labelNames: ['state'],
    registers,
    collect: async () => {
      const { projection, relay } = await sources.bus()
      const { sent, unconfirmed, done } = relay
      const { memory: _, ...applied } = projection ?? { memory: null }
      for (const [state, value] of Object.entries({ ...applied, sent, unconfirmed, done })) events.set({ state }, value)
    },
  })
  return {
    registry,
    writes: new Counter({
      name: 'firedrill_writes_total',
      help: 'Writes by outcome.',
      labelNames: ['outcome'],
      registers,
    }),
    reads: new Counter({ name: 'firedrill_reads_total', help: 'Reads by source.', labelNames: ['source'], registers }),
    writeSeconds: new Histogram({
      name: 'firedrill_write_seconds',
      help: 'Response time of writes.',
      buckets: [0.05, 0.1, 0.2, 0.5, 1, 2.5],
      registers,
    }),
  }
}
