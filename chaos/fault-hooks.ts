// Optional knowledge that a stack can add to the injection, verification and healing of faults.
import type { FaultSpec } from '#protocol/faults.ts'
import type { Topology } from '#protocol/topology.ts'
import type { WanSnapshot } from '#protocol/wan-snapshot.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Target } from '#protocol/service.ts'

/** An interval in which the stack itself applies these Docker actions to these containers. */
export interface PlannedActivity {
  readonly containers: readonly string[]
  readonly actions: readonly string[]
  readonly fromNs: bigint
  /** Null while it is in progress. */
  readonly toNs: bigint | null
}

export interface FaultHooks<T extends Topology = Topology> {
  /** The services that a region needs in order to be the primary or to elect one. Default: all. */
  readonly vitalServices?: readonly string[]
  /** The services that answer GET /clock on the control port, which verifies a pause independently of Docker. */
  readonly controlApiServices?: readonly string[]
  /** The reason why the stack's current state rules out this fault, or null. */
  refusal?(world: RunningWorld<T>, spec: FaultSpec): Promise<string | null>
  /** The stack's own claims (claims.ts) and their owners. Heals respect them like those of other faults. */
  claims?(world: RunningWorld<T>): Promise<ReadonlyMap<string, string>>
  /** Whether the container has recovered from a process crash. Null: search for the process instead. */
  hasRecovered?(world: RunningWorld<T>, target: Target): Promise<boolean | null>
  /** Runs in every full heal. Returns a description of the repair, or null if none was needed. */
  repair?(world: RunningWorld<T>): Promise<string | null>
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
