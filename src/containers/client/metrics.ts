// Prometheus metrics of a load client, accumulated over all plans since the process started.
import { Counter, Histogram, Registry } from 'prom-client'
import type { LoadStatus } from '#schema/load/operation.ts'
import { registerGauge } from '#util/metrics.ts'
import type { OperationLog } from './operation-log.ts'

export interface ClientMetrics {
  readonly registry: Registry
  /** Wraps a log so that appended operations also update the metrics. */
  readonly counting: (log: OperationLog) => OperationLog
}

export function createClientMetrics(load: () => Pick<LoadStatus, 'running' | 'inFlight'>): ClientMetrics {
  const registry = new Registry()
  const operations = new Counter({
    name: 'firedrill_client_operations_total',
    help: 'Operations by kind (write, read) and outcome (ok, failed, unknown). Shed operations count as failed.',
    labelNames: ['kind', 'outcome'],
    registers: [registry],
  })
  const seconds = new Histogram({
    name: 'firedrill_client_operation_seconds',
    help: 'Time from the scheduled start of an operation to its completion, for all outcomes.',
    labelNames: ['kind'],
    buckets: [0.01, 0.025, 0.05, 0.1, 0.2, 0.3, 0.5, 1, 2, 3, 5],
    registers: [registry],
  })
  registerGauge(registry, 'firedrill_client_in_flight', 'Operations in flight.', () => load().inFlight)
  registerGauge(registry, 'firedrill_client_load_running', '1 while a load plan is running.', () =>
    Number(load().running),
  )
  return {
    registry,
    counting: (log) => ({
      ...log,
      append: (operation) => {
        log.append(operation)
        if (operation.probe) return
        const { kind, outcome, intendedNs, doneNs } = operation
        operations.inc({ kind, outcome })
        seconds.observe({ kind }, Number(BigInt(doneNs) - BigInt(intendedNs)) / 1e9)
      },
    }),
  }
}
