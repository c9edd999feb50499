// A stack's own background work, which the watchdog runs and must not mistake for a fault.
import type { Topology } from '#protocol/topology.ts'
import type { WanSnapshot } from '#protocol/wan-snapshot.ts'
import type { RunningWorld } from '#world/running-world.ts'

/** An interval in which the stack itself applies these Docker actions to these containers. */
export interface PlannedActivity {
  readonly containers: readonly string[]
  readonly actions: readonly string[]
  readonly fromNs: bigint
  /** Null while it is in progress. */
  readonly toNs: bigint | null
}

/** The part of `Stack` that chaos/ calls. */
export interface FaultHooks<T extends Topology = Topology> {
  /** These are not reported as interference. Pure. */
  plannedActivities?(wan: WanSnapshot): readonly PlannedActivity[]
  /** Each runs in the watchdog process, and is restarted if it throws. */
  readonly watchdogTasks?: readonly { run(world: RunningWorld<T>, log: (line: string) => void): Promise<void> }[]
}

const hooksByStack = new Map<string, FaultHooks>()

export function registerFaultHooks(stackName: string, hooks: FaultHooks): void {
  hooksByStack.set(stackName, hooks)
}

export function faultHooksOf({ stack }: Pick<Topology, 'stack'>): FaultHooks {
  return hooksByStack.get(stack) ?? {}
}
