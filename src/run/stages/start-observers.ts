// Starts the collector and the observers, which src/run/observers/observers.ts lists.
import { StallMonitor } from '#observe/machine/stall-monitor.ts'
import type { DrillScope } from '../drill-scope.ts'
import { listObservers } from '../observers/observers.ts'

export async function startObservers(scope: DrillScope): Promise<void> {
  const { run, collector, runbook, world, progress } = scope
  const { freshWorld, stepProvider } = run.options
  const observers = listObservers(world.topology, freshWorld)
  const { first = [], others = [] } = Object.groupBy(observers, (observer) =>
    observer.preparesWorld?.(world) ? 'first' : 'others',
  )
  const started = await Array.fromAsync(first, (observer) => observer.start(scope))
  started.push(...(await Promise.all(others.map((observer) => observer.start(scope)))))
  stepProvider?.attach(run, [runbook, ...collector.loads.map((load) => load.runbook)])
  collector.start(scope.originNs, (runbook['abort-when'] ?? stepProvider ?? progress.display) !== undefined)
  // Stalls count only from now, because an observer can take minutes to start.
  run.observations.push(new StallMonitor(collector.clock), ...started.flatMap((observed) => observed ?? []))
}
