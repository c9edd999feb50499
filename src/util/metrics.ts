// Prometheus metrics whose values are computed at scrape time.
import type { FastifyInstance } from 'fastify'
import { Counter, Gauge, type Registry } from 'prom-client'

export interface MetricFamily<Label extends string> {
  readonly name: string
  readonly help: string
  readonly labels: readonly Label[]
  /** Called only during a scrape, so metrics add no work to the request path. */
  readonly values: () => readonly (readonly [labels: Readonly<Record<Label, string>>, value: number])[]
}

/** Registers a gauge family. A series disappears when `values` no longer returns it. */
export function registerGauges<Label extends string>(registry: Registry, family: MetricFamily<Label>): void {
  const metric: Gauge<Label> = new Gauge({
    name: family.name,
    help: family.help,
    labelNames: [...family.labels],
    registers: [registry],
    collect: () => {
      metric.reset()
      // `reset` sets an unlabeled gauge to zero, but an unknown value must be absent.
      if (family.labels.length === 0) metric.remove()
      for (const [labels, value] of family.values()) metric.set(labels, value)
    },
  })
}

/** Registers a counter family whose totals the caller maintains. */
export function registerCounters<Label extends string>(registry: Registry, family: MetricFamily<Label>): void {
  const metric: Counter<Label> = new Counter({
    name: family.name,
    help: family.help,
    labelNames: [...family.labels],
    registers: [registry],
    collect: () => {
      metric.reset()
      for (const [labels, value] of family.values()) metric.inc(labels, value)
    },
  })
}

/** Registers an unlabeled gauge, which is omitted while `value` returns null. */
export function registerGauge(registry: Registry, name: string, help: string, value: () => number | null): void {
  registerGauges(registry, {
    name,
    help,
    labels: [],
    values: () => {
      const now = value()
      return now === null ? [] : [[{}, now]]
    },
  })
}

export function addMetricsRoute(server: FastifyInstance, registry: Registry): void {
  server.get('/metrics', async (_request, reply) => reply.type(registry.contentType).send(await registry.metrics()))
}
