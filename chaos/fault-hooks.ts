// Optional knowledge that a stack can add to the injection, verification and healing of faults.
import type { Topology } from '#protocol/topology.ts'
import type { WanSnapshot } from '#protocol/wan-snapshot.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Target } from '#protocol/service.ts'
import type { ClaimOwners } from '#protocol/claims.ts'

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
  /** The stack's own claims and their owners. A conflicting fault is refused, and heals leave these resources alone. */
  claims?(world: RunningWorld<T>): Promise<ClaimOwners>
  /** Whether the container has recovered from a process crash. Null: search for the process instead. */
  hasRecovered?(world: RunningWorld<T>, target: Target): Promise<boolean | null>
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
