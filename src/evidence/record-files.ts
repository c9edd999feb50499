// Serializes and parses record.json and final-reads.json, the inputs of `report --recompute`. Operations, timeline
// events, samples and logs are stored separately as NDJSON.
import { z } from 'zod'
import { finalDeliveries } from '#schema/journal/delivery.ts'
import { logSource } from '#schema/journal/diagnosis.ts'
import { evidence } from '#schema/record/evidence.ts'
import { currentVersion } from '#schema/migrations/index.ts'
import { entryName } from '#schema/names.ts'
import { linearizability, resultTable } from '#schema/journal/consistency.ts'
import { environment, faultRecord, stall, stepRecord } from '#schema/journal/journal.ts'
import { siteEntries } from '#schema/topology/layout.ts'
import { nanoseconds } from '#schema/nanoseconds.ts'
import { operation } from '#schema/load/operation.ts'
import { objectiveSource } from '#schema/runbook/objective-source.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { areaName, regionName } from '#schema/topology/sites.ts'
import { storedTopology } from '#schema/topology/topology.ts'
import { maxDrillMs, maxTotalRate } from '#schema/values.ts'
import { tableReads } from '#schema/load/key-tables.ts'
import { retriedWrite } from '#schema/load/read-paths.ts'
import { readValue } from '#schema/load/workload.ts'
import { firstIssue } from '#util/errors.ts'
import { upgrade } from '#util/stored-file.ts'
import { stackFacts } from '#schema/record/stack-facts.ts'
import type { DrillRecord } from '#judge/measure/record.ts'

/** Allowance for waits and the rollback, on top of the maximum drill duration. */
const endsWithinMs = 24 * 3_600_000
const ids = z.array(z.string())
const natural = z.number().int().nonnegative()

/** A parsed runbook (durations in ms) no longer matches the input schema, so check only the fields that metrics use. */
const validatedRunbook = z.looseObject({
  title: z.string(),
  topology: storedTopology,
  objectives: z.record(z.string(), z.unknown()),
  objectiveSources: z.array(objectiveSource).optional(),
  load: z.looseObject({ from: z.array(z.string()), rate: z.number().positive().max(maxTotalRate) }),
  'steady-state-hypothesis': z.looseObject({ 'success-rate': z.number(), p99: z.number() }),
  method: z.array(z.looseObject({})),
})

const instant = nanoseconds.transform(BigInt)

const dataSetRecord = z.object({
  runbook: z.custom<Runbook>((value) => validatedRunbook.safeParse(value).success, 'expected a validated runbook'),
  seed: z.number(),
  load: z
    .object({
      fromNs: instant,
      toNs: instant,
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
      ({ fromNs, toNs }) => toNs - fromNs <= BigInt(maxDrillMs + endsWithinMs) * 1_000_000n,
      'expected a load of two days at most',
    )
    .nullable(),
  epochBefore: z.object({ epoch: z.number(), region: z.string().nullable() }).nullable(),
  faults: z.array(faultRecord),
  steps: z.array(stepRecord.extend({ action: z.enum(['switchover', 'failover', 'failback']).nullable() })),
  markers: z.array(operation).optional(),
  survivorReads: z.array(z.object({ faults: ids, present: ids, absent: ids })).optional(),
  stack: stackFacts,
  dataSet: entryName,
  exports: z.array(z.looseObject({ name: z.string() })),
  stackEvidence: z.unknown().optional(),
  linearizability: linearizability.optional(),
  tables: z.array(resultTable).optional(),
  eventErrors: z.array(z.string()),
  evidence,
})

/** record.json */
const recordFile = z.object({
  schemaVersion: z.literal(currentVersion('record')),
  drill: z.string(),
  runbookName: z.string(),
  hadLeftoverState: z.boolean().optional(),
  command: z.string().nullable(),
  environment: environment.nullable(),
  world: z.string(),
  startedAt: z.string(),
  originNs: instant,
  endNs: instant,
  logSources: z.array(logSource).default([]),
  stalls: z.array(stall),
  wanBytes: z.number().nullable(),
  interruption: z.string().nullable(),
  ...dataSetRecord.shape,
  otherDataSets: z.array(dataSetRecord).optional(),
})

const rowsRead = z
  .object({ ids: ids.optional(), keys: ids })
  .refine((read) => (read.ids ?? read.keys).length === read.keys.length, 'expected as many keys as IDs')
  .transform((read) => ({ ...(read.ids === undefined ? {} : { ids: new Set(read.ids) }), keys: new Set(read.keys) }))
const applied = z
  .object({ count: natural, distinct: natural })
  .refine(({ count, distinct }) => distinct <= count, 'expected the distinct event count not to exceed the total')
const storeContents = z
  .object({ writeIds: ids, eventIds: ids.optional(), applied: applied.nullish() })
  .refine((reads) => 'eventIds' in reads || 'applied' in reads, 'expected eventIds or applied')
  .refine(
    ({ writeIds, eventIds }) => eventIds === undefined || new Set(eventIds).size >= writeIds.length,
    'expected at least one event per write',
  )
  .transform((reads) => ({ ...reads, writeIds: new Set(reads.writeIds) }))
const byRegion = z.record(regionName, storeContents).transform((all) => new Map(siteEntries(all)))
const mapOf = <Value>(value: z.ZodType<Value>) =>
  z.record(z.string(), value).transform((all) => new Map(Object.entries(all)))
/** `FinalReads`, with arrays in read order in place of sets. */
const dataSetReads = z.object({
  primary: rowsRead.nullable(),
  sides: mapOf(ids.transform((keys) => new Set(keys)).nullable()).optional(),
  badRows: z.object({ duplicated: ids.optional(), altered: ids, unexpected: ids.optional() }).optional(),
  isDeferred: z.boolean().optional(),
  tables: tableReads.optional(),
  retries: z.array(retriedWrite).optional(),
  regionalKeys: natural.optional(),
  standbyLacks: z.record(z.string(), ids).optional(),
  derived: z.record(z.string(), byRegion.nullable()),
  deliveries: finalDeliveries.optional(),
  replicas: mapOf(mapOf(readValue).nullable()).optional(),
})
/** final-reads.json */
const finalReadsFile = dataSetReads.extend({ otherDataSets: mapOf(dataSetReads).optional() })

export type RecordLines = Pick<DrillRecord, 'operations' | 'events' | 'samples' | 'logs'>

export const noLines: RecordLines = { operations: [], events: [], samples: [], logs: [] }

function toJsonValue(_key: string, value: unknown): unknown {
  if (value instanceof Set) return [...value]
  if (value instanceof Map) return Object.fromEntries(value)
  return typeof value === 'bigint' ? value.toString() : value
}

export function recordText(record: DrillRecord): string {
  const { operations: _ops, events: _events, samples: _samples, logs: _logs, finalReads: _final, ...rest } = record
  const otherDataSets = record.otherDataSets?.map(({ finalReads: _reads, ...own }) => own)
  return `${JSON.stringify({ schemaVersion: currentVersion('record'), ...rest, otherDataSets }, toJsonValue, 2)}\n`
}

export function finalReadsText({ finalReads, otherDataSets: others }: DrillRecord): string {
  const otherDataSets = others && new Map(others.map((dataSet) => [dataSet.dataSet, dataSet.finalReads]))
  return `${JSON.stringify({ ...finalReads, otherDataSets }, toJsonValue)}\n`
}

function jsonOf(name: string, text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new Error(`${name} is not valid JSON (${(error as Error).message})`, { cause: error })
  }
}

/** @throws Error with a one-line message that names the file and its first problem */
function validate<Shape extends z.ZodType>(name: string, json: unknown, shape: Shape): z.infer<Shape> {
  const parsed = shape.safeParse(json)
  if (parsed.success) return parsed.data
  throw new Error(`${name} is invalid (${firstIssue(parsed.error)})`)
}

/** @throws NewerRelease; Error with a one-line message if either file is invalid */
export function parseRecord(recordJson: string, finalReadsJson: string, lines: RecordLines): DrillRecord {
  const { content } = upgrade('record', jsonOf('record.json', recordJson), 'record.json')
  const { schemaVersion: _, otherDataSets: others, ...rest } = validate('record.json', content, recordFile)
  const readsJson = jsonOf('final-reads.json', finalReadsJson)
  const { otherDataSets: otherReads, ...finalReads } = validate('final-reads.json', readsJson, finalReadsFile)
  const record = { ...rest, finalReads, ...lines }
  if (others === undefined) return record
  const otherDataSets = others.map((dataSet) => {
    const reads = otherReads?.get(dataSet.dataSet)
    if (reads === undefined) throw new Error(`final-reads.json lacks data set ${dataSet.dataSet}`)
    return { ...dataSet, finalReads: reads }
  })
  return { ...record, otherDataSets }
}
