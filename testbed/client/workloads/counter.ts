// The `counter` workload: a write increments a counter and a read fetches its value. Each drill has its own counters,
// shared by all areas.
import type { LoadPlan } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import type { Workload } from './workload.ts'

/** A read may have to sum all increments of a counter, so fewer counters would make reads slow. */
const counters = 100

export function createCounterWorkload({ drill }: Pick<LoadPlan, 'drill'>, area: Area): Workload {
  return {
    generate({ kind, pick, seq }) {
      const counter = `${drill}-${Math.floor(pick * counters)}`
      if (kind === 'read') return { kind, type: 'count', key: counter }
      // harness/workloads/counters.ts identifies the counter by the part of the key before the slash.
      return { kind, type: 'increment', key: `${counter}/${area}-${seq}`, counter, value: 1 }
    },
  }
}
