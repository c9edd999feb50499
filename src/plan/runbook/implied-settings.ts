// Finds the settings that a runbook needs in a separate topology file, such as a second region. They are applied to
// that topology like `--set` options.
import { isDeepStrictEqual } from 'node:util'
import type { Document } from 'yaml'
import { faultOf } from '#chaos/library.ts'
import { allLeaves } from '#schema/runbook/runbook-steps.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'

/** The setting that gives an app its generated second region. */
export const activateSecondRegion = 'topology.second-region.active=true'

/** The `topology` block of a runbook that needs a second region. */
export const secondRegionBlock = { 'second-region': { active: true } }

/**
 * Whether a runbook's `topology` block can be combined with a separate topology file. This is so if the block only sets
 * `disks` or activates the second region, which `findAddedSettings` passes on.
 */
export function fitsAnyTopology(block: unknown): boolean {
  return Object.keys(block ?? {}).join() === 'disks' || isDeepStrictEqual(block, secondRegionBlock)
}

/** Returns the `disks` or `second-region` setting of the runbook's `topology` block, as a `--set` option. */
export function findAddedSettings(runbook: Document, topology: Topology): readonly string[] {
  if (runbook.getIn(['topology', 'second-region', 'active']) === true) return [activateSecondRegion]
  const disks = runbook.getIn(['topology', 'disks']) as string | undefined
  return disks === undefined || topology.disks !== undefined ? [] : [`topology.disks=${disks}`]
}

/** Finds a setting that a fault of the runbook needs and the topology lacks. It has no `topology.` prefix. */
export function findImpliedSetting(runbook: Runbook): string | undefined {
  const { topology } = runbook
  const faults = allLeaves(runbook).flatMap(({ step }) => (step.fault ? faultOf(topology, step.fault.kind) : []))
  return faults.find((fault) => fault.impliedSetting && fault.missingSetting?.(topology))?.impliedSetting
}
