// The Prometheus metrics of one data set in an object store.
import { Registry } from 'prom-client'
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { RecoveryPoint, RecoveryWindow } from '#services/shared/reference/recovery.ts'
import { registerCounters, registerGauge, registerGauges } from '#util/metrics.ts'

export function createStoreMetrics(
  { ranges, gaps }: Pick<RecoveryWindow, 'ranges' | 'gaps'>,
  damaged: number,
  repairs: number,
): Registry {
  const registry = new Registry()
  const gauge = (name: string, help: string, value: number): void => registerGauge(registry, name, help, () => value)
  const bounds = (name: string, help: string, valueOf: (point: RecoveryPoint) => number | null): void => {
    const values = Object.entries<RecoveryPoint>(ranges.at(-1) ?? {}).flatMap(([bound, point]) => {
      const value = valueOf(point)
      return value === null ? [] : [[{ bound }, value] as const]
    })
    registerGauges(registry, { name, help, labels: ['bound'], values: () => values })
  }
  gauge('firedrill_recovery_ranges', 'Restorable ranges; 0 if nothing can be restored.', ranges.length)
  gauge('firedrill_recovery_gaps', 'Gaps in the WAL archive, including those before the newest backup.', gaps.length)
  bounds('firedrill_recovery_position_bytes', 'LSN at each bound (from, to) of the newest range.', ({ lsn }) =>
    Number(lsnToBigInt(lsn)),
  )
  bounds('firedrill_recovery_timestamp_seconds', 'Commit time at each bound of the newest range.', ({ commitMs }) =>
    commitMs === null ? null : commitMs / 1000,
  )
  gauge('firedrill_objects_damaged', 'Objects that are missing or corrupt and not yet repaired.', damaged)
  registerCounters(registry, {
    name: 'firedrill_objects_repaired_total',
    help: 'Missing or corrupt objects that were replaced.',
    labels: [],
    values: () => [[{}, repairs]],
  })
  return registry
}
