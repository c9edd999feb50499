// A drill's record as files, and back: what `report --recompute` measures again. Lines (operations, timeline, samples) have files of
// their own; what is written here is all the rest.
import { z } from 'zod'
import { exportedTail } from '#protocol/agent.ts'
import { check, dataSetFigures, environment, faultRecord, stall, stepRecord } from '#protocol/journal.ts'
import { entriesOf, standardLayout } from '#protocol/layout.ts'
import { nanoseconds } from '#protocol/nanoseconds.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { areaName, type Region, regionName } from '#protocol/sites.ts'
import { topology, type Topology } from '#protocol/topology.ts'
import { longestDrillMs, mostPerSecond } from '#protocol/values.ts'
import { firstIssue } from '#runtime/first-issue.ts'
import { type DerivedStore, derivedStores, eventStores, ofStores, storeNames } from '#protocol/stores.ts'
import type { DrillRecord, FinalReads } from './record.ts'

/** Beyond the holds of the longest drill: waits and the rollback. */
const endsWithinMs = 24 * 3_600_000
const natural = z.number().int().nonnegative()

/** The runbook after validation (durations in ms), which can't be validated again: only what figures are computed from is looked at. */
const validatedRunbook = z.looseObject({
  title: z.string(),
  topology: z.looseObject({
    commit: z.string(),
    home: regionName,
    regions: topology.shape.regions,
    areas: topology.shape.areas,
    stores: topology.shape.stores,
  }),
  objectives: z.record(z.string(), z.unknown()),
  load: z.looseObject({ from: z.array(z.string()), rate: z.number().positive().max(mostPerSecond) }),
  'steady-state-hypothesis': z.looseObject({ 'success-rate': z.number(), p99: z.number() }),
  method: z.array(z.looseObject({})),
})

/** record.json */
const recordFile = z.object({
  schemaVersion: z.literal(2),
  drill: z.string(),
  runbookName: z.string(),
  runbook: z.custom<Runbook>((value) => validatedRunbook.safeParse(value).success, 'expected a validated runbook'),
  seed: z.number(),
  command: z.string().nullable(),
  environment: environment.nullable(),
  world: z.string(),
  startedAt: z.string(),
  originNs: nanoseconds,
  endNs: nanoseconds,
  load: z
    .object({
      fromNs: nanoseconds,
      toNs: nanoseconds,
      areas: z.record(
        areaName,
        z.object({
          planned: natural,
          sent: z.number().nullable(),
          reason: z.string().nullable(),
        }),
      ),
    })
    .refine(
      ({ fromNs, toNs }) => BigInt(toNs) - BigInt(fromNs) <= BigInt(longestDrillMs + endsWithinMs) * 1_000_000n,
      'expected a load of two days at most',
    )
    .nullable(),
  epochBefore: z.object({ epoch: z.number(), region: z.string().nullable() }).nullable(),
  faults: z.array(faultRecord),
  steps: z.array(stepRecord.extend({ action: z.enum(['switchover', 'failover', 'failback']).nullable() })),
  exports: z.array(exportedTail),
  agreement: z.array(
    z.object({
      store: z.enum(storeNames),
      regions: z.array(regionName),
      rows: natural,
      differing: natural,
      differences: z.array(z.string()),
      orders: z.array(z.string()).nullable().default(null),
      unread: z.string().nullable(),
    }),
  ),
  stalls: z.array(stall),
  unheard: z.array(z.string()),
  wanBytes: z.number().nullable(),
  /** Older versions knew of one. */
  dataSets: z.record(z.string(), dataSetFigures).default({}),
  checks: z.array(check),
  interruption: z.string().nullable(),
})

const ids = z.array(z.string())
const rowsRead = z
  .object({ ids, keys: ids })
  .refine((read) => read.ids.length === read.keys.length, 'expected as many keys as orders')
const applied = z
  .object({ count: natural, distinct: natural })
  .refine(({ count, distinct }) => distinct <= count, 'expected no more different events than events')
const eventsHeld = z
  .object({ orderIds: ids, eventIds: ids })
  .refine((read) => new Set(read.eventIds).size >= read.orderIds.length, 'expected an event of each order at least')
const effectsHeld = z.object({ orderIds: ids, applied: applied.nullable() })
/** final-reads.json: ids of orders and events, in the order in which they were read. Older drills lack a store that came later. */
const finalReadsFile = z.object({
  postgres: rowsRead.nullable(),
  ...ofStores(derivedStores, (store) =>
    z
      .record(regionName, eventStores.includes(store) ? eventsHeld : effectsHeld)
      .nullable()
      .default(null),
  ),
})

export type Lines = Pick<DrillRecord, 'operations' | 'events' | 'samples'>

export function recordText(record: DrillRecord): string {
  const { operations: _operations, events: _events, samples: _samples, finalReads: _finalReads, ...rest } = record
  const load = rest.load === null ? null : { ...rest.load, fromNs: `${rest.load.fromNs}`, toNs: `${rest.load.toNs}` }
  const file = { schemaVersion: 2, ...rest, originNs: `${rest.originNs}`, endNs: `${rest.endNs}`, load }
  return `${JSON.stringify(file, null, 2)}\n`
}

export function finalReadsText({ postgres, ...derived }: FinalReads): string {
  const regionsOf = (byRegion: FinalReads[DerivedStore]): object | null =>
    byRegion === null
      ? null
      : Object.fromEntries(
          [...byRegion].map(([region, { applied, eventIds, writeIds }]) => [
            region,
            { orderIds: [...writeIds], eventIds, applied },
          ]),
        )
  const file = {
    postgres: postgres === null ? null : { ids: [...postgres.ids], keys: [...postgres.keys] },
    ...ofStores(derivedStores, (store) => regionsOf(derived[store])),
  }
  return `${JSON.stringify(file)}\n`
}

/** Older versions wrote none: theirs are the usual ones. */
function sitesStated({
  regions = [...standardLayout.regions],
  areas = standardLayout.areas,
  witness = null,
}: Partial<Topology>): Pick<Topology, 'regions' | 'areas' | 'witness'> {
  return { regions, areas, witness }
}

/** Regions in the order of the file. */
function mapOf<Value extends object, Made>(
  byRegion: Readonly<Record<Region, Value>> | null,
  make: (value: Value) => Made,
): ReadonlyMap<Region, Made> | null {
  if (byRegion === null) return null
  return new Map(entriesOf(byRegion).map(([region, value]) => [region, make(value)]))
}

/** @throws Error in one line that names the file, and what in it is not as a drill writes it */
function parse<Shape extends z.ZodType>(name: string, text: string, shape: Shape): z.infer<Shape> {
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch (error) {
    throw new Error(`${name} is no JSON (${(error as Error).message})`, { cause: error })
  }
  const parsed = shape.safeParse(json)
  if (parsed.success) return parsed.data
  throw new Error(`${name} is not as a drill writes it (${firstIssue(parsed.error)})`)
}

/** @throws Error in one line if either text is no such file */
export function recordFrom(recordJson: string, finalReadsJson: string, lines: Lines): DrillRecord {
  const { schemaVersion: _, ...record } = parse('record.json', recordJson, recordFile)
  const reads = parse('final-reads.json', finalReadsJson, finalReadsFile)
  const { load, runbook } = record
  return {
    ...record,
    runbook: { ...runbook, topology: { ...runbook.topology, ...sitesStated(runbook.topology) } },
    originNs: BigInt(record.originNs),
    endNs: BigInt(record.endNs),
    load: load === null ? null : { ...load, fromNs: BigInt(load.fromNs), toNs: BigInt(load.toNs) },
    finalReads: {
      postgres:
        reads.postgres === null ? null : { ids: new Set(reads.postgres.ids), keys: new Set(reads.postgres.keys) },
      ...ofStores(derivedStores, (store) =>
        mapOf(reads[store], ({ orderIds, ...each }) => ({ ...each, writeIds: new Set(orderIds) })),
      ),
    },
    ...lines,
  }
}
