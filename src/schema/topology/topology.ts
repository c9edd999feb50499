// The part of a topology that every stack has. A stack extends it with its own settings.
import { z } from 'zod'
import { type AcceptSettings, acceptSettings } from './accept.ts'
import type { EffectFacts } from '../load/effect.ts'
import type { RequestFacts } from '../load/http-template.ts'
import { type DiagnosisSettings, diagnosisSettings } from '../journal/log-patterns.ts'
import type { StatedSteering } from '../steering/settings.ts'
import { type hostSettings, type SwarmPlacement, swarmPlacement } from './hosts.ts'
import { type Layout, layoutSchema } from './layout.ts'
import { type Region, regionName } from './sites.ts'
import { type StackTraits, uncontrolledTraits } from './traits.ts'

export interface Dependency {
  readonly service: string
  /** True if the app must keep serving without this dependency. */
  readonly isOptional: boolean
  /** The scheme of the store's URL, such as `redis`. If it is absent, a fault can only break the dependency's network. */
  readonly product?: string
  /** Set for the dependency to which the fault target `primary` refers. */
  readonly isPrimary?: true
  /** Set for a read replica: the service that it follows. */
  readonly replicaOf?: string | undefined
}

/** The optional keys that features add to a topology. A feature declares its own, as it does with `FeatureKeys`. */
export interface AddedTopologyKeys {}

/** Plain JSON without secrets, because it is stored in journals and in the environment of containers. */
export type Topology = Layout &
  StackTraits &
  Readonly<AddedTopologyKeys> &
  Readonly<z.infer<typeof hostSettings>> &
  Readonly<{
    /** The name of the system under test, such as `reference` or `compose`. */
    stack: string
    /** The primary region in normal operation. For a stack that has no preference, the first region. */
    home: Region
    /** How remote client areas find a region; see `steeringOf`. */
    steering?: StatedSteering | undefined
    /** The size of each real disk in bytes. Without it, volumes are folders on Docker's own disk. */
    disks?: number | undefined
    diagnosis?: DiagnosisSettings | undefined
    accept?: AcceptSettings | undefined
    /** The targets of `database-failover`. */
    dependencies?: readonly Dependency[] | undefined
    /** The providers of the managed stores that name one, by service. */
    providers?: Readonly<Record<string, string>> | undefined
    /** One sentence for each image that runs instead of its source. */
    unbuiltImages?: readonly string[] | undefined
    /** One sentence for each part of a recorded visit that the world lacks. */
    setupGaps?: readonly string[] | undefined
    /** The containers that may be workers. Only the traffic of a running world shows whether they are. */
    possibleWorkers?: readonly string[] | undefined
    /** Set if a write consists of several changes, so that a fault can end it between two of them. */
    hasSplitWrite?: true | undefined
    /** The services that receive the writes of an HTTP workload. */
    writeHosts?: readonly string[] | undefined
    /** The requests of a compose stack's HTTP workload, including `write` and `read`. */
    requests?: readonly RequestFacts[] | undefined
    /** Set if each write causes background work, which the load clients can look up. */
    effect?: EffectFacts | undefined
    /** Set if the load clients can search the dependencies for the written keys. */
    hasTables?: boolean | undefined
    /** For a stack with a topology file of its own: its absolute path. */
    file?: string | undefined
    /** The `--set` options applied to that file, as `KEY[.path]=value`. */
    overrides?: readonly string[] | undefined
    /** Only in the topology of an existing world that has remote hosts. It is not a setting. */
    swarm?: SwarmPlacement | undefined
  }>

/** A topology as written in YAML, before defaults are applied, or a whole topology from `Stack.load`. */
export type TopologySettings = Readonly<Record<string, unknown>>

/** A topology that was validated earlier and then serialized. The stack's own settings pass through unchanged. */
export const storedTopology = z.looseObject({
  ...layoutSchema.shape,
  stack: z.string(),
  home: regionName,
  diagnosis: diagnosisSettings.optional(),
  accept: acceptSettings.optional(),
  ...uncontrolledTraits.shape,
  swarm: swarmPlacement.optional(),
})

/** Reduces the topology of a running world to its settings. */
export const withoutPlacement = ({ swarm: _resolved, ...settings }: Topology): Topology => settings
