// The checker's own parsers for drill files. Times are converted to integer nanoseconds since the drill's origin.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'

const text = z.string()
const monotonic = text.regex(/^-?\d+$/, 'expected nanoseconds')
const natural = z.number().int().nonnegative()

const operationLine = z.object({
  area: text,
  seq: z.number().int(),
  kind: z.enum(['write', 'read']),
  key: text,
  intendedNs: monotonic,
  startedNs: monotonic.nullable(),
  sentNs: monotonic.nullable(),
  doneNs: monotonic,
  outcome: z.enum(['ok', 'failed', 'unknown']),
  status: z.number().nullish(),
  type: text.optional(),
  value: z.unknown().optional(),
  probe: z.boolean().optional(),
  stale: z.boolean().optional(),
  request: text.optional(),
  population: text.optional(),
  group: natural.optional(),
  node: text.nullable(),
  id: text.nullable(),
  epoch: z.number().nullable(),
  shed: z.boolean().optional(),
  backedOff: z.boolean().optional(),
})
export type OperationLine = z.infer<typeof operationLine>

/** Durations in ms. */
const faultSpec = z.object({
  id: text,
  for: z.number().optional(),
  'wait-out': z.boolean().optional(),
  flap: z.object({ down: z.number(), up: z.number() }).optional(),
})

const singleStep = z.object({
  heal: text.optional(),
  'shift-traffic': z.unknown().optional(),
  drain: text.optional(),
  undrain: text.optional(),
  exec: z.object({ restore: z.boolean().optional() }).optional(),
  fault: faultSpec.optional(),
  'wait-for': z.object({ event: text, within: z.number() }).optional(),
  expect: z.object({ from: z.array(text).optional() }).optional(),
})
const step = singleStep.extend({ parallel: z.array(z.union([singleStep, z.array(singleStep)])).optional() })
export type MethodStep = z.infer<typeof step>

const faultFields = z.object({
  id: text,
  kind: text.optional(),
  target: text.optional(),
  background: z.boolean(),
  /** The fault was not injected by the drill. */
  outside: z.boolean().optional(),
  firstNs: monotonic,
  healBeganNs: monotonic.nullable(),
  endedNs: monotonic.nullable(),
  availableNs: monotonic.nullable().optional(),
  lastNs: monotonic.optional(),
  healedNs: monotonic.nullish(),
  isolatedAreas: z.array(text).optional(),
  expired: z.boolean().optional(),
  momentary: z.boolean().optional(),
  unmonitoredMs: z.number().optional(),
  mode: z.string().optional(),
  store: z.object({ service: text, isOptional: z.boolean().optional(), isDatabase: z.boolean().optional() }).optional(),
  targets: z
    .array(z.object({ service: text }))
    .readonly()
    .optional(),
  crash: z.object({ lossySettings: z.array(z.unknown()) }).optional(),
  databaseDownUntilNs: monotonic.optional(),
})
/** `recoveredNs` is the time at which the target of a momentary fault had restarted without a heal. */
export type RecordedFault = z.infer<typeof faultFields> & { recoveredNs?: string | null | undefined }
const fault = faultFields.transform((fields): RecordedFault => {
  const hasRestarted = fields.momentary === true && fields.availableNs !== fields.healedNs
  return { ...fields, recoveredNs: hasRestarted ? fields.availableNs : null }
})

const pathLookup = z.object({ count: natural, isFailing: z.boolean().optional() })
const sending = z.object({ area: text, sentNs: monotonic, doneNs: monotonic })
export type Sending = z.infer<typeof sending>
const pathEvidence = z.object({
  paths: z.array(z.object({ name: text, byKey: z.record(text, pathLookup) })),
  updates: z.array(sending.extend({ text, outcome: text, item: sending.extend({ key: text }).optional() })),
  storedUpdates: z.array(text).optional(),
  missingItems: z.array(text).optional(),
  doubt: text.nullable(),
})
const stateItem = z.object({ newFiles: z.object({ receivedMs: z.number() }).optional() })

/** The fields of record.json that affect metrics. */
const recordFile = z.object({
  runbook: z.object({
    topology: z
      .object({
        stack: text.default('reference'),
        commit: text.optional(),
        roleProbe: z.unknown().optional(),
        regions: z.array(text).default(['a', 'b', 'c']),
        stores: z.record(text, z.array(text)).optional(),
        attachments: z.boolean().optional(),
        accept: z.object({ parts: z.array(text) }).optional(),
      })
      .prefault({}),
    objectives: z.record(text, z.unknown()).optional(),
    traits: z.object({ infersIncidents: z.boolean().optional() }).optional(),
    method: z.array(step),
    rollback: z.array(step).optional(),
    'steady-state-hypothesis': z.object({ 'success-rate': z.number(), p99: z.number() }),
    load: z.object({
      /** Milliseconds after which a client gives up. */
      timeout: z.number(),
      workload: text.optional(),
      rate: z.number(),
      ramp: z.object({ from: z.number() }).optional(),
      sample: natural.optional(),
    }),
  }),
  stack: z
    .object({
      isAvailabilityOnly: z.boolean().optional(),
      isReadIndirectly: z.boolean().optional(),
      effect: z.object({ isRead: z.boolean() }).optional(),
    })
    .optional(),
  originNs: monotonic,
  load: z
    .object({ fromNs: monotonic, toNs: monotonic, areas: z.record(text, z.object({ planned: natural })) })
    .nullable(),
  epochBefore: z.object({ epoch: z.number() }).nullable(),
  faults: z.array(fault),
  evidence: z
    .object({
      finalWait: z.object({ changedNs: monotonic }).optional(),
      effects: z
        .object({
          byKey: z.record(text, z.object({ foundNs: monotonic.nullable(), count: natural })),
          backlog: natural.nullable(),
          doubt: text.nullable(),
        })
        .optional(),
      paths: pathEvidence.optional(),
      appState: z.object({ comparisons: z.array(z.object({ items: z.array(stateItem) })) }).optional(),
    })
    .optional(),
  markers: z.array(z.object({ key: text, outcome: text })).optional(),
  steps: z.array(
    z.object({
      at: text.optional(),
      kind: text.optional(),
      failed: text.nullish(),
      skipped: text.optional(),
      confirmedBy: text.optional(),
      toNs: monotonic.optional(),
      fromNs: monotonic,
      action: z.enum(['switchover', 'failover', 'failback']).nullable(),
    }),
  ),
  stalls: z.array(z.object({ part: text, kind: text, fromNs: monotonic, toNs: monotonic, ms: z.number().optional() })),
})
export type RecordFile = z.infer<typeof recordFile>

const storeContents = z.object({
  writeIds: z.array(text),
  eventIds: z.array(text).optional(),
  applied: z.object({ count: natural, distinct: natural }).nullish(),
})

/** final-reads.json */
const finalReadsFile = z.object({
  primary: z.object({ keys: z.array(text), ids: z.array(text).optional() }).nullable(),
  isDeferred: z.boolean().optional(),
  tables: z.object({ after: z.array(z.object({ store: text, rows: z.record(text, natural) })).readonly() }).optional(),
  sides: z.record(text, z.array(text).nullable()).optional(),
  derived: z.record(text, z.record(text, storeContents).nullable()),
})
export type FinalReadsFile = z.infer<typeof finalReadsFile>

/** A line of timeline.ndjson. */
const eventLine = z.object({
  atNs: monotonic,
  kind: text,
  epoch: z.number().optional(),
  clockErrorMs: z.number().optional(),
  detail: z.object({ targets: z.unknown().optional() }).optional(),
})
export type EventLine = z.infer<typeof eventLine>

const sharedJournal = z.object({
  consistency: z.object({ counts: z.record(text, z.object({ count: natural })) }),
  lost: z.record(text, z.array(z.object({ id: text }))),
  rpo: z.record(text, z.object({ lostCount: natural.nullable() })),
  unknown: z.record(text, text),
})

/**
 * The findings of a shared workload's checker, which test/rigs/consistency/ audits. They are inputs here, so that the metrics
 * that follow from them can be verified.
 */
function sharedFindings({ consistency, lost, rpo, unknown }: z.infer<typeof sharedJournal>) {
  const [store = ''] = Object.keys(rpo)
  const reason = unknown[`rpo.${store}.lostCount`]
  return {
    lost: new Set(lost[store]?.map(({ id }) => id)),
    isPartial: reason !== undefined && !/^(not collected|no write was acked)/.test(reason),
    staleReads: consistency.counts['stale-reads']?.count,
  }
}

export interface DrillFiles {
  readonly shared?: ReturnType<typeof sharedFindings> | undefined
  /** The keys that the journal lists as lost from the only store of an app. */
  readonly reportedLost?: ReadonlySet<string>
  readonly record: RecordFile
  readonly finalReads: FinalReadsFile
  readonly operations: readonly OperationLine[]
  readonly timeline: readonly EventLine[]
}

/** An operation. Times are integer nanoseconds since the origin, which are exact for up to 100 days. */
export interface Op {
  readonly area: string
  readonly seq: number
  readonly isWrite: boolean
  readonly key: string
  readonly intended: number
  readonly started: number | null
  readonly sent: number | null
  readonly done: number
  readonly outcome: 'ok' | 'failed' | 'unknown'
  readonly isStale: boolean
  readonly is404: boolean
  readonly hasStatus?: boolean
  readonly isProbe: boolean
  readonly isSporadic?: true
  /** Set for a named request. */
  readonly request?: string | undefined
  /** With DNS steering, the names of its population and its group. */
  readonly senders?: readonly string[]
  /** A void write, whose outcome was changed to `unknown`. */
  readonly isVoid?: true
  readonly node: string | null
  readonly id: string | null
  readonly epoch: number | null
  readonly shed: boolean
  readonly hasBackedOff?: boolean
}

/** An acked write. */
export interface Ack extends Op {
  readonly sent: number
}

/** `epochs` is the stack of test/fixtures/epoch-stack.ts. */
export const stacksWithEpochs = ['reference', 'epochs']

export function hasEpochs({ runbook }: RecordFile): boolean {
  return stacksWithEpochs.includes(runbook.topology.stack)
}

/** Every step of the runbook by its path, such as `method[4].parallel[0][1]`. */
export function stepsByPath({ runbook }: RecordFile): ReadonlyMap<string, MethodStep> {
  const steps = new Map<string, MethodStep>()
  const visit = (path: string, node: MethodStep | readonly (MethodStep | readonly MethodStep[])[] = []): void => {
    if ('length' in node) for (const [index, child] of node.entries()) visit(`${path}[${index}]`, child)
    else {
      steps.set(path, node)
      visit(`${path}.parallel`, node.parallel)
    }
  }
  visit('method', runbook.method)
  visit('rollback', runbook.rollback)
  return steps
}

export function specOf(record: RecordFile, { id }: RecordedFault): MethodStep['fault'] {
  return stepsByPath(record)
    .values()
    .find((candidate) => candidate.fault?.id === id)?.fault
}

export function nanoseconds(text: string, origin: bigint): number {
  return Number(BigInt(text) - origin)
}

export function toOp(line: OperationLine, origin: bigint): Op {
  const isShared = line.kind === 'write' && line.type !== undefined
  return {
    area: line.area,
    seq: line.seq,
    isWrite: line.kind === 'write',
    request: line.request === line.kind ? undefined : line.request,
    key: line.key,
    intended: nanoseconds(line.intendedNs, origin),
    started: line.startedNs === null ? null : nanoseconds(line.startedNs, origin),
    sent: line.sentNs === null ? null : nanoseconds(line.sentNs, origin),
    done: nanoseconds(line.doneNs, origin),
    outcome: line.outcome,
    isProbe: line.probe === true,
    isStale: line.stale === true,
    is404: line.status === 404,
    hasStatus: typeof line.status === 'number',
    ...(line.group === undefined ? {} : { senders: [`${line.population}`, `${line.population}/${line.group}`] }),
    node: line.node,
    id: isShared ? `${line.key} ${line.type} ${JSON.stringify(line.value)}` : line.id,
    epoch: line.epoch,
    shed: line.shed === true,
    hasBackedOff: line.backedOff === true,
  }
}

export function sentOf({ sent, intended }: Op): number {
  return sent ?? intended
}

export function isAck(op: Op): op is Ack {
  return op.isWrite && op.outcome === 'ok'
}

const named = z.looseObject({ dataSet: z.string() })
const anyLine = z.object({ dataSet: z.string().optional() })
const byName = z.record(z.string(), z.unknown()).default({})
const wholeRecord = named.extend({ otherDataSets: z.array(named).default([]) })

/** @throws Error with the location and the problem */
function parseJson<Value>(place: string, schema: z.ZodType<Value>, json: string): Value {
  let value: unknown
  try {
    value = JSON.parse(json)
  } catch {
    throw new Error(`${place}: expected JSON`)
  }
  return parseValue(place, schema, value)
}

function parseValue<Value>(place: string, schema: z.ZodType<Value>, value: unknown): Value {
  const { success, data, error } = schema.safeParse(value)
  if (success) return data
  const [issue] = error.issues
  const field = issue === undefined || issue.path.length === 0 ? '' : `${issue.path.join('.')}: `
  throw new Error(`${place}: ${field}${issue?.message ?? 'not as expected'}`)
}

/** @throws Error if the file is missing, is not JSON or does not match the schema */
async function readJsonFile<Value>(folder: string, name: string, schema: z.ZodType<Value>): Promise<Value> {
  return parseJson(name, schema, await readFile(join(folder, name), 'utf8'))
}

/** Skips the lines that name another data set. @throws Error as `readJsonFile` does */
export async function readJsonLines<Value>(
  folder: string,
  name: string,
  schema: z.ZodType<Value>,
  dataSet: string,
): Promise<readonly Value[]> {
  const all = (await readFile(join(folder, name), 'utf8')).split('\n')
  return all.flatMap((line, at) => {
    if (line.trim() === '') return []
    const place = `${name}:${at + 1}`
    const owner = parseJson(place, anyLine, line).dataSet ?? dataSet
    return owner === dataSet ? [parseJson(place, schema, line)] : []
  })
}

/** The names of a drill's data sets, in order. */
export async function readDataSetNames(folder: string): Promise<readonly string[]> {
  const record = await readJsonFile(folder, 'record.json', wholeRecord)
  return [record, ...record.otherDataSets].map(({ dataSet }) => dataSet)
}

/** Reads the part of journal.json that describes one data set. */
export async function readJournal<Value>(folder: string, schema: z.ZodType<Value>, dataSet: string): Promise<Value> {
  const journal = await readJsonFile(folder, 'journal.json', named.extend({ dataSets: byName }))
  const own = dataSet === journal.dataSet ? journal : journal.dataSets[dataSet]
  return parseValue('journal.json', schema, own)
}

/** Reads one data set. @throws Error as `readJsonFile` does */
export async function readDrill(folder: string, dataSet: string): Promise<DrillFiles> {
  const whole = await readJsonFile(folder, 'record.json', wholeRecord)
  const reads = await readJsonFile(folder, 'final-reads.json', z.looseObject({ otherDataSets: byName }))
  const other = whole.otherDataSets.find((dataSetRecord) => dataSetRecord.dataSet === dataSet)
  const own = other === undefined ? whole : { ...other, originNs: whole['originNs'], stalls: whole['stalls'] }
  const record = parseValue('record.json', recordFile, own)
  const isSet = ['set', 'queue'].includes(record.runbook.load.workload ?? 'set')
  return {
    record,
    shared: isSet ? undefined : sharedFindings(await readJournal(folder, sharedJournal, dataSet)),
    finalReads: parseValue('final-reads.json', finalReadsFile, other ? reads.otherDataSets[dataSet] : reads),
    operations: await readJsonLines(folder, 'ops.ndjson', operationLine, dataSet),
    timeline: await readJsonLines(folder, 'timeline.ndjson', eventLine, dataSet),
  }
}
