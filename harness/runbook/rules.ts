// Validation that needs knowledge of a stack's design.
import type { z } from 'zod'
import type { FaultSpec } from '#protocol/faults.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { LeafStep } from './method.ts'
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

/** For a stack whose primary starts in the home region. */
export interface RunbookRules<T extends Topology = Topology> {
  /** How to enable an optional service or traffic class, by its name. */
  readonly optionalParts: ReadonlyMap<string, string>
  dataSets(topology: T): readonly { readonly name: string; readonly home: Region }[]
  /** Whether a region counts as lost, given which of its services are stopped or paused. */
  isRegionDown(isStopped: (service: string) => boolean): boolean
  /** @param primary the presumed primary at this step */
  stepProblems(leaf: LeafStep, runbook: Runbook<T>, primary: Region): readonly Problem[]
  /** Rejects a step that cannot succeed while the faults are active. */
  blockedStepProblems(leaf: LeafStep, faults: readonly FaultSpec[], runbook: Runbook<T>): readonly Problem[]
  /** @param measurability the generic checks, to apply to each part of the load that is measured separately */
  loadProblems(runbook: Runbook<T>, measurability: (part: Runbook) => readonly Problem[]): readonly Problem[]
}
