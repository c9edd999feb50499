// Dispatches `bench KIND` to the benchmark's implementation.
import type { BenchKind, BenchOptions, BenchResult } from './bench.ts'
import { benchFailover } from './failover.ts'
import { benchFootprint } from './footprint.ts'
import { benchGate } from './gate.ts'
import { benchGrowth } from './growth.ts'
import { benchWatchdog } from './watchdog.ts'
import { benchMoveUser } from './move-user.ts'
import { benchObjects } from './objects.ts'
import { benchRestore } from './restore.ts'
import { benchSteady } from './steady.ts'
import { benchWan } from './wan.ts'

const benches: Readonly<Record<BenchKind, (options: BenchOptions) => Promise<BenchResult>>> = {
  failover: benchFailover,
  steady: benchSteady,
  wan: benchWan,
  footprint: benchFootprint,
  growth: benchGrowth,
  watchdog: benchWatchdog,
  gate: benchGate,
  restore: benchRestore,
  objects: benchObjects,
  'move-user': benchMoveUser,
}

export function runBench(options: BenchOptions): Promise<BenchResult> {
  return benches[options.kind](options)
}
