// The topology of a world, as runbooks state it and as containers get it in their environment.
import { z } from 'zod'
import { type DataSet, dataSetName, mostFurtherDataSets } from './data-set.ts'
import { failoverPolicy } from './failover-policy.ts'
import { layoutShape, majorityOf, regionAt, regionsWith, standardLayout, storesIn } from './layout.ts'
import { linksInText } from './links.ts'
import { patternNames, usualPattern } from './patterns/patterns.ts'
import { replicasShape } from './placement.ts'
import { type Region, regionName } from './sites.ts'
import { steeringNames } from './steering.ts'
import { ofStores, storeNames } from './stores.ts'
import { diskBytes, dnsTtlS, durationText, durationWithin, maxLossMs, memorySize } from './values.ts'

export const commitModes = ['quorum', 'async'] as const
export type CommitMode = (typeof commitModes)[number]
export const fencePaths = ['in-band', 'out-of-band'] as const

/** Two nodes, each of which can be lost: a commit is confirmed by both, or by the primary alone (docs/decisions/008). */
export function isPair(regions: readonly Region[], commit: CommitMode): boolean {
  return commit === 'quorum' && regions.length === 2
}

/** How many Postgres have to be there for a write to be acknowledged. */
export function nodesToWrite({ regions, commit }: { regions: readonly Region[]; commit: CommitMode }): number {
  return commit === 'async' || isPair(regions, commit) ? 1 : majorityOf({ regions })
}

export const furtherDataSets = z
  .record(dataSetName, regionName)
  .refine(
    (sets) => Object.keys(sets).length <= mostFurtherDataSets,
    `expected at most ${mostFurtherDataSets} further data sets`,
  )

export const topology = z.strictObject({
  pattern: z
    .enum(patternNames)
    .default(usualPattern)
    .meta({ description: 'What standby regions run, and what a failover has to start.' }),
  /** How clients find the write region: by their point of presence, or by DNS. */
  steering: z
    .enum(steeringNames)
    .default('glb')
    .meta({ description: 'How clients find the write region: by their point of presence, or by DNS.' }),
  commit: z
    .enum(commitModes)
    .default('quorum')
    .meta({ description: 'quorum: no acked write can be lost. async: fast, and the last writes can be lost.' }),
  /** With `areas` a `Layout`: whoever has a topology has one. */
  regions: layoutShape.shape.regions
    .default([...standardLayout.regions])
    .meta({ description: 'The regions of the world.' }),
  areas: layoutShape.shape.areas
    .default(standardLayout.areas)
    .meta({ description: 'The client areas, each with the region nearest to it.' }),
  witness: layoutShape.shape.witness.meta({
    description: 'A site beside an even number of regions that votes on who is primary, and holds no data.',
  }),
  links: linksInText.optional().meta({
    description:
      'One-way delays, such as `a <-> b: 35ms`: of all links between regions, and of all links of a client area. Without them regions are 40ms apart.',
  }),
  /** The region that is primary when all is well. */
  home: regionName
    .default(regionAt(standardLayout.regions, 0))
    .meta({ description: 'The region that is primary when all is well.' }),
  /** Beside `orders`, whose home is `home`. */
  'more-data-sets': furtherDataSets.default({}).meta({
    description: 'Further data sets on the same hosts, each with its home region. `orders` is always there, at home.',
  }),
  replicas: replicasShape.optional().meta({
    description:
      'The regions that hold a further data set, such as `stock: [b, c, d]`. One that is not named is in every region.',
  }),
  stores: layoutShape.shape.stores.meta({
    description:
      'The regions in which a store runs, such as `redis: [a, b]`. One that is not named runs in every region.',
  }),
  backups: z.boolean().default(false).meta({
    description:
      'Each region has an object store. The primary puts backups and its WAL there, and the stores copy each other.',
  }),
  attachments: z.boolean().default(false).meta({
    description:
      'Each region has an object store, and each order of a drill gets an attachment of 64 KiB in it. The stores copy each other.',
  }),
  'failover-region': failoverPolicy.default('most-wal').meta({
    description:
      'Which region takes over, of those that have the most WAL. most-wal: any. nearest: to the clients. capacity: one that runs, and is home to the fewest data sets. Or a list of regions, the first choice first.',
  }),
  /** With `null` the order service that comes with every world. */
  app: z
    .string()
    .regex(/^[a-z0-9](?:[\w./:@-]{0,253}\w)?$/, 'expected the name of an image, such as my-app:latest')
    .nullable()
    .default(null)
    .meta({
      description:
        "The image of an app of your own, in place of the world's order service (docs/how-to/bring-your-own-app.md).",
    }),
  /** `commit: async` only: the most replication lag, at the old primary's loss, above which the gate refuses to promote. */
  'max-loss': durationWithin(maxLossMs).default(5000).meta({
    description: 'With commit: async: the most replication lag with which a region is still promoted.',
  }),
  'accept-data-loss': z
    .boolean()
    .default(false)
    .meta({ description: 'With commit: async: promote however many writes are lost.' }),
  /** `in-band`: the fence device does not answer a site whose own control links are down. */
  'fence-path': z
    .enum(fencePaths)
    .default('in-band')
    .meta({ description: 'in-band: the fence device does not answer a site whose own control links are down.' }),
  'stream-ahead': z.boolean().default(true).meta({
    description:
      'Agents ask a new primary for WAL ahead of Postgres, which saves round trips in a failover. false: as Postgres does by itself.',
  }),
  /** Milliseconds, of whole seconds. */
  'dns-ttl': durationText
    .pipe(
      z
        .number()
        .refine((ms) => dnsTtlS.safeParse(ms / 1000).success, 'expected whole seconds: DNS knows no parts of them'),
    )
    .default(30_000)
    .meta({ description: 'How long resolvers may keep an answer.' }),
  disk: memorySize.pipe(diskBytes).nullable().default(null).meta({
    description:
      "Size of each Postgres's disk, then a file system of its own, kept in memory; null: the machine's disk, without a limit.",
  }),
})
export type Topology = z.infer<typeof topology>

/** A world as if this data set were its only one: all sites stay, and a region that does not hold it has no store. */
export function seenThrough({ replicas: _stated, ...world }: Topology, { home, replicas }: DataSet): Topology {
  const alone = { ...world, home, 'more-data-sets': {} }
  if (replicas.length === world.regions.length) return alone
  const stores = ofStores(storesIn(world, storeNames), (store) =>
    regionsWith(world, store).filter((each) => replicas.includes(each)),
  )
  return { ...alone, stores: { ...world.stores, ...stores } }
}
