// Validation that needs knowledge of a stack's design.
import type { z } from 'zod'
import type { Topology } from '#protocol/topology.ts'
import type { Problem } from './problems.ts'

/** A topology as written in YAML, before defaults are applied, or the whole topology of a `Stack.topologyFile`. */
export type TopologySettings = Readonly<Record<string, unknown>>

export interface TopologyDraft {
  /** The settings, with the defaults that depend on other settings, and with paths resolved against the file's folder. */
  readonly settings: TopologySettings
  /** Has the right sites, links and services even if another setting is malformed. */
  readonly topology: Topology
  /** Paths are relative to the topology. */
  readonly problems: readonly Problem[]
}

/** For a stack that a runbook's `topology` block configures. */
export interface TopologyRules<T extends Topology = Topology> {
  /** The keys of the block. Parses the settings of a draft into a topology. */
  readonly schema: z.ZodObject & z.ZodType<T>
  /** Checks the settings against each other. Returns null if the sites are malformed, which the schema reports. */
  draftTopology(stated: unknown, folder: string): TopologyDraft | null
  /** The settings that a runbook with the `own` settings takes from a running world. */
  inherit(own: TopologySettings, world: T): TopologySettings
}
