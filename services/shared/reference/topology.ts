// The topology schema, used in runbooks and in container environments.
import { z } from 'zod'
import { hostSettings } from '#schema/topology/hosts.ts'
import { layoutSchema, majorityOf, regionAt, standardLayout } from '#schema/topology/layout.ts'
import { linksInText } from '#schema/topology/links.ts'
import { type Region, regionName } from '#schema/topology/sites.ts'
import { statedSteering } from '#schema/steering/settings.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { drillMs, durationWithin } from '#schema/values.ts'
import { totalRate } from '#schema/runbook/runbook-load.ts'
import { diskSettings } from '#schema/topology/disks.ts'
import { type DataSet, dataSetName, maxAdditionalDataSets } from './data-set.ts'
import type { ReferenceLayout } from './hosts.ts'
import { patternNames, defaultPattern } from './patterns/patterns.ts'

/** Milliseconds of replication lag. 0: nothing may be lost. */
const maxLossMs = drillMs.min(0)

export const commitModes = ['quorum', 'async'] as const
export type CommitMode = (typeof commitModes)[number]

/** Whether the two-region protocol applies, in which the primary may commit alone after a failure (contributing/safety.md#two-regions). */
export function isPair(regions: readonly Region[], commit: CommitMode): boolean {
  return commit === 'quorum' && regions.length === 2
}

/** The minimum number of Postgres nodes needed to acknowledge a write. */
export function writeQuorumSize({ regions, commit }: { regions: readonly Region[]; commit: CommitMode }): number {
  return commit === 'async' || isPair(regions, commit) ? 1 : majorityOf({ regions })
}

export const additionalDataSets = z
  .record(dataSetName, regionName)
  .refine(
    (sets) => Object.keys(sets).length <= maxAdditionalDataSets,
    `expected at most ${maxAdditionalDataSets} additional data sets`,
  )

export const referenceTopology = z.strictObject({
  stack: z.literal('reference').default('reference').meta({ description: 'The system under test.' }),
  pattern: z
    .enum(patternNames)
    .default(defaultPattern)
    .meta({ description: 'The disaster recovery pattern, which determines the services that standby regions run.' }),
  'standby-capacity': totalRate.optional().meta({
    description:
      'With `warm-standby`, the writes per second that a region accepts until it is scaled up, such as `5/s`. By default, only its CPU limits apply.',
  }),
  steering: statedSteering.prefault('glb'),
  commit: z.enum(commitModes).default('quorum').meta({
    description:
      'When a write is acknowledged. `quorum` waits for a majority of regions, so a failover loses no writes. `async` waits only for the primary, so a failover can lose the latest writes.',
  }),
  regions: layoutSchema.shape.regions
    .default([...standardLayout.regions])
    .meta({ description: 'The names of the regions, from 1 to 7.' }),
  areas: layoutSchema.shape.areas
    .default(standardLayout.areas)
    .meta({ description: 'The client areas, each mapped to its nearest region.' }),
  witness: layoutSchema.shape.witness.meta({
    description:
      'The name of a site that votes in elections but stores no data. Allowed only with an even number of regions, and required for two regions with `commit: quorum`.',
  }),
  links: linksInText.optional().meta({
    description:
      'One-way link delays: `20ms` between all regions, a mapping such as `a <-> b: 35ms` or `a -> b: 30ms`, or `cloud` for published delays between AWS or Azure regions. Unless the mapping has `others`, list either all or none of the links between regions, and likewise for each client area. By default regions are 40ms apart.',
  }),
  home: regionName
    .default(regionAt(standardLayout.regions, 0))
    .meta({ description: 'The primary region in normal operation. By default, the first region.' }),
  'more-data-sets': additionalDataSets.default({}).meta({
    description:
      'Data sets in addition to the built-in `orders`, each mapped to its home region. Each fails over independently.',
  }),
  backups: z.boolean().default(false).meta({
    description: 'Archive backups and WAL to an object store that is replicated to every region.',
  }),
  attachments: z.boolean().default(false).meta({
    description: 'Upload a 64 KiB attachment for each order to an object store that is replicated to every region.',
  }),
  clocks: z.boolean().default(false).meta({
    description: 'Preload the library that `clock-skew` needs. A runbook with that fault sets this automatically.',
  }),
  app: z
    .string()
    .regex(/^[a-z0-9](?:[\w./:@-]{0,253}\w)?$/, 'expected the name of an image, such as my-app:latest')
    .nullable()
    .default(null)
    .meta({
      description:
        'The Docker image of your own app, which replaces the built-in order service. See docs/learn/app-contract.md.',
    }),
  'max-loss': durationWithin(maxLossMs).prefault('5s').meta({
    description:
      'With `commit: async`, the maximum replication lag at which a standby is still promoted automatically.',
  }),
  'accept-data-loss': z
    .boolean()
    .default(false)
    .meta({ description: 'With `commit: async`, promote a standby even if its lag exceeds `max-loss`.' }),
  'stream-ahead': z.boolean().default(true).meta({
    description:
      'Let agents request WAL from a new primary before Postgres does, which saves round trips during a failover. Set to false for standard Postgres behavior.',
  }),
  ...diskSettings.shape,
  ...hostSettings.shape,
})
export type ReferenceTopology = z.infer<typeof referenceTopology> & Pick<ReferenceLayout, 'stores'>

export function isReference(topology: Topology): topology is ReferenceTopology {
  return topology.stack === 'reference'
}

/** Backups need the library too, to give pgBackRest the time of its object store. */
export function hasClockLibrary({ clocks, backups }: ReferenceTopology): boolean {
  return clocks || backups
}

/** Restricts a topology to one data set. */
export function topologyForDataSet(world: ReferenceTopology, { home }: DataSet): ReferenceTopology {
  return { ...world, home, 'more-data-sets': {} }
}
