// The fault handler interface. A fault stores everything needed to heal it in its ledger entry, so any process can heal it.
import type { Topology } from '#protocol/topology.ts'
import type { FaultKind, FaultSpec } from '#protocol/faults.ts'
import type { LinkClass, Region } from '#protocol/sites.ts'
import type { LedgerEntry } from '#protocol/wan.ts'
import { UserError } from '#runtime/user-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { ClaimOwners, Claim } from './claims.ts'
import type { FaultStatus, FaultSnapshot } from './proof/snapshot.ts'
import type { Link } from './proof/targets.ts'

/** Thrown when a fault was injected but its effect could not be verified. */
export class FaultUnproven extends UserError {
  override readonly name: string = 'FaultUnproven'
}

/** Thrown when the fault's target is absent or not running. Nothing was changed, so no cleanup is needed. */
export class NothingToBreak extends FaultUnproven {
  override readonly name = 'NothingToBreak'
}

/** Interval in which the fault took effect, in monotonic ns on the WAN's kernel. `firstNs` is the incident's t0. */
export interface FaultEffect {
  readonly firstNs: bigint
  readonly lastNs: bigint
}

/** Thrown when an injection fails partway. */
export class InjectionFailed extends UserError {
  override readonly name = 'InjectionFailed'
  /** Interval during which the fault may have had an effect. */
  readonly effect: FaultEffect
  /** Whether the partial injection was rolled back. */
  readonly isUndone: boolean
  /** The ledger entry. It remains in the ledger if the rollback failed. */
  readonly entry: LedgerEntry

  constructor(
    message: string,
    { effect, isUndone, entry }: Pick<InjectionFailed, 'effect' | 'isUndone' | 'entry'>,
    cause: unknown,
  ) {
    super(message, { cause })
    this.effect = effect
    this.isUndone = isUndone
    this.entry = entry
  }
}

/** Thrown when this machine or world does not support the fault. Nothing was changed. */
export class FaultImpossible extends UserError {
  override readonly name = 'FaultImpossible'
}

type SpecOf<Kind extends FaultKind> = Extract<FaultSpec, { kind: Kind }>

/** A validation error in a fault's options, printed as `expected …, found …`. */
export interface FaultOptionError {
  /** The invalid option; null if the combination of options is invalid. */
  readonly key: string | null
  readonly expected: string
  readonly found: string
}

export interface FaultHandler<Kind extends FaultKind = FaultKind, T extends Topology = Topology> {
  /** One-line description for `list faults`. */
  readonly summary: string
  /** Component that ends the fault on expiry, such as `the WAN`. Default: the watchdog. */
  readonly endsBy?: string
  /** Describes the expected effect in one sentence, for dry runs. */
  expected(topology: T, spec: SpecOf<Kind>): string
  /** Affected containers (`db1.a`) and links (`a -> b`). */
  touches(topology: T, spec: SpecOf<Kind>): readonly string[]
  /**
   * Resources that the fault claims, such as `paused:db1.a` or `cpu:app.b`. Two faults that claim the same resource
   * conflict, unless both pause it or both kill it. Link changes stack, so they need no claim; nor do instantaneous faults.
   */
  claims(topology: T, target: string): readonly Claim[]
  /** Runs the option checks that the schema cannot express. */
  validate?(topology: T, spec: SpecOf<Kind>): readonly FaultOptionError[]
  /**
   * Regions that become unreachable, or unable to be primary or to vote. A failover away from one of them is attributed
   * to this fault. Default: none.
   * @throws RangeError if the target is invalid
   */
  affectedRegions?(topology: T, target: string): readonly Region[]
  /** Set if the fault takes down a whole region, by killing (`dead`) or pausing (`frozen`) all its containers. */
  readonly takesRegion?: 'dead' | 'frozen'
  /** Set if the fault destroys disks. If a majority loses its data, recovery needs an operator command. */
  readonly destroysDisks?: true
  /** Set if the fault has an effect only on a standby region. */
  readonly needsFollower?: true
  /** Returns the topology requirement that is not met, or null if the topology supports the fault. */
  checkTopology?(topology: T): Omit<FaultOptionError, 'key'> | null
  /** When the fault causes a failover: never, or only if the primary loses its majority. Default: whenever it affects the primary. */
  readonly movesRole?: 'never' | 'without-majority'
  /** Links that must carry traffic for the fault to be verifiable. Default: none. */
  verifiedOn?(topology: T, target: string): readonly Link[]
  /** Links on which the fault blocks all traffic of the given class. Default: none. */
  cuts?(topology: T, spec: SpecOf<Kind>, linkClass: LinkClass): readonly Link[]
  /** The fault has an effect only if at least one of these containers is running. Default: no requirement. */
  requiredContainers?(topology: T, spec: SpecOf<Kind>): readonly string[]
  /** An optional fault is skipped if its target is not running, and other heals do not wait for it. Default: false. */
  isOptional?(spec: SpecOf<Kind>): boolean
  /** Returns the reason why this world or machine does not support the fault, or null if it does. */
  impossible?(world: RunningWorld<T>, spec: SpecOf<Kind>): Promise<string | null>
  /** Returns the data that `heal` and `isHealed` need. It is written to the ledger before `inject` is called. */
  detail(topology: T, spec: SpecOf<Kind>): Record<string, unknown>
  /**
   * Reads the pre-fault state needed to verify or heal the fault. The result is added to `detail` in the ledger.
   * @throws NothingToBreak, FaultImpossible
   */
  survey?(world: RunningWorld<T>, spec: SpecOf<Kind>): Promise<Record<string, unknown>>
  /** Resolves when Docker or the WAN has applied the fault. */
  inject(world: RunningWorld<T>, entry: LedgerEntry): Promise<FaultEffect>
  /**
   * Verifies that the fault took effect.
   * @returns a description of the evidence
   * @throws FaultUnproven
   */
  prove(world: RunningWorld<T>, entry: LedgerEntry): Promise<string>
  /**
   * Decides from a snapshot of the world whether any part of the fault has ended. Pure. A fault with neither this method
   * nor `probeEnded` is instantaneous.
   */
  endedIn?(topology: T, entry: LedgerEntry, snapshot: FaultSnapshot): FaultStatus
  /**
   * Queries the target for state that snapshots omit. Returns why the fault has ended, or null if it is fully active.
   * @throws Error if the state cannot be determined
   */
  probeEnded?(world: RunningWorld<T>, entry: LedgerEntry): Promise<string | null>
  /** Extends an expiry that is tracked outside the ledger and the WAN. Does not revive an expired fault. */
  renew?(world: RunningWorld<T>, entry: LedgerEntry, expiresInMs: number): Promise<void>
  /**
   * Removes the fault, even if it was only partly injected. Idempotent. Skips resources that other faults claim.
   * @returns the time of removal in monotonic ns, if the target reports it
   */
  heal(world: RunningWorld<T>, entry: LedgerEntry, claimOwners?: ClaimOwners): Promise<bigint | void>
  /** Returns evidence that the fault is gone, naming any resources that other faults still claim; null until then. */
  isHealed(world: RunningWorld<T>, entry: LedgerEntry, claimOwners?: ClaimOwners): Promise<string | null>
}

/** Whether the fault is instantaneous, and so has no duration to monitor. */
export function isMomentary(handler: FaultHandler): boolean {
  return handler.endedIn === undefined && handler.probeEnded === undefined
}
