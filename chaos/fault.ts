// The interface of a fault kind. A fault stores everything needed to heal it in its ledger entry, so any process can heal it.
import type { z } from 'zod'
import type { Target } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { FaultSettings, FaultSpec } from '#schema/faults/faults.ts'
import type { FaultRecord, FaultTraits } from '#schema/journal/journal.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { UserError } from '#util/errors.ts'
import type { KernelCapability } from '#world/docker/kernel.ts'
import type { Containers, RunningWorld } from '#world/running-world.ts'
import type { Claim, ClaimOwners } from '#schema/faults/claims.ts'
import type { FaultSnapshot, FaultStatus } from '#schema/faults/fault-status.ts'
import type { SeededRandom } from '#util/random.ts'
import type { GeneratedFault } from '#schema/runbook/fuzz.ts'
import type { Link } from './proof/targets.ts'

/** Thrown when a fault was injected but its effect could not be verified. */
export class FaultUnproven extends UserError {
  override readonly name: string = 'FaultUnproven'
}

/** Thrown when the fault's target is absent or not running. Nothing was changed, so no cleanup is needed. */
export class NothingToBreak extends FaultUnproven {
  override readonly name = 'NothingToBreak'
}

/** Interval in which the fault began to act, in monotonic ns on the WAN's kernel. `firstNs` is the incident's t0. */
export interface FaultOnset {
  readonly firstNs: bigint
  readonly lastNs: bigint
}

/** Thrown when an injection fails partway. */
export class InjectionFailed extends UserError {
  override readonly name = 'InjectionFailed'
  /** Interval in which the fault may have begun to act. */
  readonly onset: FaultOnset
  /** Whether the partial injection was rolled back. */
  readonly isUndone: boolean
  /** The ledger entry. It remains in the ledger if the rollback failed. */
  readonly entry: LedgerEntry

  constructor(
    message: string,
    { onset, isUndone, entry }: Pick<InjectionFailed, 'onset' | 'isUndone' | 'entry'>,
    cause: unknown,
  ) {
    super(message, { cause })
    this.onset = onset
    this.isUndone = isUndone
    this.entry = entry
  }
}

/** Thrown when this machine or world does not support the fault. Nothing was changed. */
export class FaultImpossible extends UserError {
  override readonly name = 'FaultImpossible'
}

export type SpecWith<Options extends z.ZodRawShape> = FaultSpec & { [Key in keyof Options]: z.output<Options[Key]> }

/** A validation error in a fault's options, printed as `expected …, found …`. */
export interface FaultOptionError {
  /** The invalid option; null if the combination of options is invalid. */
  readonly key: string | null
  readonly expected: string
  readonly found: string
}

/** The context of a fault that a runbook injects. Unlike the ledger entry, it is never stored. */
export interface FaultStep {
  readonly secrets: readonly string[]
  /** The value of `run --job`. */
  readonly job?: string | undefined
  /** Aborted on Ctrl-C, by an abort condition or by a failed heal. */
  readonly signal: AbortSignal
  /** Whether the latest requests meet the steady-state hypothesis, and all began after the fault took effect. */
  readonly isServing?: () => Promise<boolean>
  /** The number of writes whose effect has appeared, or null if the lookup fails. Absent if the workload has no effect. */
  readonly countEffects?: (() => Promise<number | null>) | undefined
  /** Replaces the wait for a fixed downtime. Never rejects. */
  readonly holdDowntime?: (() => Promise<unknown>) | undefined
}

/**
 * A kind of fault. See "Adding a fault" in contributing/extending.md.
 * @typeParam Needs `unknown` for a fault that uses no containers, and so can affect an external system
 */
export interface Fault<
  T extends Topology = Topology,
  Options extends z.ZodRawShape = z.ZodRawShape,
  Needs = Containers,
> extends FaultHandler<T, SpecWith<Options>, Needs> {
  /** The name in runbooks, such as `container-pause`. */
  readonly kind: string
  /** One-line description for `list faults`, editors and the fault reference. */
  readonly summary: string
  /** A way to the same effect in a stack that lacks this kind, such as `an exec step`. */
  readonly alternative?: string
  /** Default: any services, by name or by role. */
  readonly target?: z.ZodType<string>
  /** The schema of each option, with a description. */
  readonly options?: Options
  /** Forms that a world survives, the simplest first. Editors suggest them, and tests inject them. */
  readonly examples: readonly [FaultSettings, ...FaultSettings[]]
  /** The options of each form that a game day offers, by label. Default: the kind without options, where that is valid. */
  offers?(target: string): Readonly<Record<string, Readonly<Record<string, unknown>>>>
  /**
   * Generates a random form for `fuzz` and `soak`, which skip a kind without it. Favors the home region.
   * @returns null if the random choice does not suit the topology
   */
  generate?(random: SeededRandom, topology: T): GeneratedFault | null
  /** Typical times on two cores, which `fuzz` subtracts from its holds. Default: those of one command in a container. */
  readonly takesMs?: { readonly inject: number; readonly heal: number }
}

/** The behavior of a fault. Several kinds can share one. */
export interface FaultHandler<T extends Topology = Topology, Spec = FaultSpec, Needs = Containers> {
  /**
   * This is never set. It exists because TypeScript compares the parameters of methods loosely, but those of a property
   * strictly.
   */
  readonly needs?: (part: Needs) => never
  /** Component that ends the fault on expiry, such as `the WAN`. Default: the watchdog. */
  readonly endsBy?: string
  /** Describes the fault with its options in one sentence, for dry runs. Default: the summary. */
  describe?(topology: T, spec: Spec): string
  /** Affected containers (`db1.a`) and links (`a -> b`). Default: the target's containers, or the target itself. */
  touches?(topology: T, spec: Spec): readonly string[]
  /**
   * Resources that the fault claims, such as `paused:db1.a` or `cpu:app.b`. Two faults that claim the same resource
   * conflict, unless both pause it or both kill it. Link changes stack, so they need no claim; nor do instantaneous faults.
   */
  claims?(topology: T, target: string): readonly Claim[]
  /** Set if the fault ends no process, and so does not explain a container's exit. A fault in the WAN never does. */
  readonly sparesProcesses?: true
  /** Containers beyond its claims that the fault stops and starts, and that may exit until it is healed. */
  restarts?(topology: T, entry: LedgerEntry): readonly Target[]
  /** Containers beyond its claims that the fault pauses for a moment. */
  pauses?(topology: T, entry: LedgerEntry): readonly Target[]
  /** Set if the fault may change the stack in a way that neither its heal nor a reset undoes. */
  readonly outlastsHeal?: true
  /** Copied into the fault's record. */
  readonly traits?: FaultTraits
  /** Runs the option checks that the schema cannot express. */
  validate?(topology: T, spec: Spec): readonly FaultOptionError[]
  /**
   * Regions that become unreachable, or unable to be primary or to vote. A failover away from one of them is attributed
   * to this fault. Default: none.
   * @throws RangeError if the target is invalid
   */
  affectedRegions?(topology: T, target: string): readonly Region[]
  /** Set if the fault takes down a whole region, by killing or pausing all its containers. */
  readonly takesRegion?: true
  /** Returns the setting that the topology lacks, such as `backups: true`, or null. */
  missingSetting?(topology: T): string | null
  /** The missing setting as KEY=VALUE, if a runbook with this fault gets it automatically. */
  readonly impliedSetting?: string
  /** Links on which the fault blocks all traffic of its class, at least intermittently. Default: none. */
  cuts?(topology: T, spec: Spec): readonly Link[]
  /** The capability of the kernel that this form needs, or null. It is probed before the drill. */
  kernelNeeds?(topology: T, spec: Spec): KernelCapability | null
  /** Returns the reason why this world or machine does not support the fault, or null if it does. */
  impossible?(world: RunningWorld<T> & Needs, spec: Spec): Promise<string | null>
  /** Runs before the load of a drill that has the fault. @throws UserError if the fault would end that drill */
  prepare?(world: RunningWorld<T> & Needs, spec: Spec): Promise<void>
  /**
   * Returns the fault's default target if the workload would not notice an outage of it. Runs without load. @throws if
   * it cannot determine that
   */
  findUnreachedTarget?(world: RunningWorld<T> & Needs): Promise<Target | undefined>
  /** The hostnames of the services that may have cached an address which the fault changes. */
  findDnsCaches?(world: RunningWorld<T> & Needs, spec: Spec): Promise<readonly string[]>
  /** After the heal, closes the services' connections to the target. Returns false if it closed none. */
  closeConnections?(world: RunningWorld<T> & Needs, fault: { readonly target: string }): Promise<boolean>
  /** The data that the other methods need. It is written to the ledger before `inject` is called. Default: the options. */
  detail?(topology: T, spec: Spec): Record<string, unknown>
  /**
   * Reads the pre-fault state needed to verify or heal the fault. The result is added to `detail` in the ledger.
   * @throws NothingToBreak, FaultImpossible
   */
  survey?(world: RunningWorld<T> & Needs, spec: Spec): Promise<Record<string, unknown>>
  /** Resolves when Docker or the WAN has applied the fault. */
  inject(
    world: RunningWorld<T> & Needs,
    entry: LedgerEntry,
    step?: FaultStep & { readonly spec: Spec },
  ): Promise<FaultOnset>
  /**
   * Verifies that the fault took effect.
   * @returns a description of the evidence
   * @throws FaultUnproven
   */
  prove(world: RunningWorld<T> & Needs, entry: LedgerEntry): Promise<string>
  /** Returns further evidence for a drill's record: after `prove`, and again just before the heal, when it may have `ended`. */
  observe?(
    world: RunningWorld<T> & Needs,
    entry: LedgerEntry,
    stage: 'proven' | 'ending' | 'ended',
  ): Promise<Partial<FaultRecord>>
  /** Returns the evidence that this process has gathered during the heal. */
  afterHeal?(entry: LedgerEntry): Partial<FaultRecord>
  /**
   * Decides from a snapshot of the world whether any part of the fault has ended. Pure. A fault with neither this method
   * nor `probeEnded` is instantaneous.
   */
  endedIn?(topology: T, entry: LedgerEntry, snapshot: FaultSnapshot): FaultStatus
  /**
   * Queries the target for state that snapshots omit. Returns why the fault has ended, or null if it is fully active.
   * @throws Error if the state cannot be determined
   */
  probeEnded?(world: RunningWorld<T> & Needs, entry: LedgerEntry): Promise<string | null>
  /** Extends an expiry that is tracked outside the ledger and the WAN. Does not revive an expired fault. */
  renew?(world: RunningWorld<T> & Needs, entry: LedgerEntry, expiresInMs: number): Promise<void>
  /**
   * Removes the fault, even if it was only partly injected. Idempotent. Skips resources that other faults claim.
   * @returns the time of removal in monotonic ns, if the target reports it
   */
  heal(world: RunningWorld<T> & Needs, entry: LedgerEntry, claimOwners?: ClaimOwners): Promise<bigint | void>
  /** Runs in every full heal, for a fault without a ledger entry. Describes the repair; null if none was needed. */
  healUnrecorded?(world: RunningWorld<T> & Needs): Promise<string | null>
  /** Returns evidence that the fault is gone, naming any resources that other faults still claim; null until then. */
  isHealed(world: RunningWorld<T> & Needs, entry: LedgerEntry, claimOwners?: ClaimOwners): Promise<string | null>
}

/** Whether the fault is instantaneous, and so has no duration to monitor. */
export function isMomentary(handler: FaultHandler): boolean {
  return handler.endedIn === undefined && handler.probeEnded === undefined
}
