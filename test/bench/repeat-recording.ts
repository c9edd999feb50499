// Builds the record of a long drill by repeating a recorded one, with its load and its faults. The result is synthetic,
// so only the cost of judging it means anything.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Evidence } from '#schema/record/evidence.ts'
import type { Operation } from '#schema/load/operation.ts'
import { isWithin, type Span, spanSince } from '#schema/nanoseconds.ts'
import { unpackRecording } from '../fixtures/recordings.ts'

/** The parts of record.json that belong to one data set, and grow with the drill. */
interface StoredDataSet {
  dataSet: string
  runbook: { method: unknown[] }
  load: { fromNs: string; toNs: string; areas: Record<string, { planned: number; sent: number | null }> }
  faults: { id: string }[]
  steps: { at: string }[]
  evidence: Evidence
}

interface StoredRecord extends StoredDataSet {
  originNs: string
  endNs: string
  otherDataSets?: StoredDataSet[]
}

interface StoredReads {
  primary: { keys: string[]; ids?: string[] } | null
  otherDataSets?: Record<string, StoredReads>
}

/** Describes how each round of the long drill differs from the one before. Round 0 is the recording itself. */
interface Repetition {
  readonly rounds: readonly number[]
  readonly periodNs: bigint
  /** The number of new epochs in a round. */
  readonly epochs: number
  /** The keys and IDs of the writes, and the IDs of the faults. Each round has its own. */
  readonly names: ReadonlySet<string>
}

/** More than the probe writes of any recording, so that their sequence numbers stay unique. */
const probesPerRound = 100_000

const readJson = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'))

function readLines<Line>(file: string): Line[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line) as Line)
}

function appendLines(file: string, lines: readonly unknown[]): void {
  appendFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
}

/** The keys and IDs of the writes. Only the database knows the ID of a write that was not acknowledged. */
function namesOfWrites(writes: readonly Operation[], reads: StoredReads): readonly string[] {
  const keys = new Set(writes.map(({ key }) => key))
  const storedIds = [reads, ...Object.values(reads.otherDataSets ?? {})].flatMap(
    ({ primary }) => primary?.ids?.filter((_, index) => keys.has(primary.keys[index]!)) ?? [],
  )
  return [...keys, ...storedIds, ...writes.flatMap(({ id }) => id ?? [])]
}

/** Copies a value to a round, with that round's times, epochs and names. */
function inRound<Value>(value: Value, round: number, { periodNs, epochs, names }: Repetition): Value {
  if (round === 0) return value
  return JSON.parse(JSON.stringify(value), (key, member: unknown) => {
    if (key === 'epoch' && typeof member === 'number') return member + round * epochs
    if (typeof member !== 'string') return member
    if (key.endsWith('Ns')) return `${BigInt(member) + BigInt(round) * periodNs}`
    return names.has(member) ? `${member}-${round}` : member
  }) as Value
}

/** Adds the writes of every round to each list or map that names the recorded writes. */
function withAllWrites<Value>(value: Value, repetition: Repetition): Value {
  const { rounds, names } = repetition
  const repeat = <Item>(item: Item): Item[] => rounds.map((round) => inRound(item, round, repetition))
  return JSON.parse(JSON.stringify(value), (key, member: unknown) => {
    // No operation names the IDs of a queue's events.
    if (key === 'eventIds') return rounds.flatMap((round) => (member as string[]).map((id) => `${id}-${round}`))
    if (Array.isArray(member)) return member.flatMap((item: string) => (names.has(item) ? repeat(item) : [item]))
    if (typeof member !== 'object' || member === null) return member
    return Object.fromEntries(
      Object.entries(member).flatMap((entry) => (names.has(entry[0]) ? repeat(entry) : [entry])),
    )
  }) as Value
}

function repeatTraffic(traffic: Evidence['traffic'], load: Span, rounds: readonly number[]): Evidence['traffic'] {
  const periodMs = load.toMs - load.fromMs
  return traffic?.map(({ endsMs, flows, ...caller }) => {
    const repeat = (values: readonly number[], stepMs = 0): number[] => {
      const before = values.filter((_, index) => endsMs[index]! < load.fromMs)
      const during = values.filter((_, index) => isWithin(endsMs[index]!, load))
      return [...before, ...rounds.flatMap((round) => during.map((value) => value + Math.round(round * stepMs)))]
    }
    const repeated = flows.map((flow) => ({
      ...flow,
      connections: repeat(flow.connections),
      messages: repeat(flow.messages),
      replies: repeat(flow.replies),
    }))
    return { ...caller, endsMs: repeat(endsMs, periodMs), flows: repeated }
  })
}

function repeatDataSet(stored: StoredDataSet, originNs: bigint, repetition: Repetition): void {
  const { rounds, periodNs } = repetition
  const { runbook, load, faults, steps, evidence } = stored
  const lastRound = rounds.length - 1
  const stepCount = runbook.method.length
  const pathIn = (at: string, round: number): string =>
    at.replace(/(?<=^method\[)\d+/, (index) => `${Number(index) + round * stepCount}`)
  stored.faults = rounds.flatMap((round) => inRound(faults, round, repetition))
  stored.steps = rounds.flatMap((round) =>
    inRound(steps, round, repetition).map((step) => ({ ...step, at: pathIn(step.at, round) })),
  )
  runbook.method = rounds.flatMap((round) => inRound(runbook.method, round, repetition))
  stored.evidence = {
    ...evidence,
    effects: evidence.effects && withAllWrites(evidence.effects, repetition),
    finalWait: evidence.finalWait && inRound(evidence.finalWait, lastRound, repetition),
    traffic: repeatTraffic(evidence.traffic, spanSince(originNs, load), rounds),
  }
  if (evidence.services) evidence.services.observed.toMs += (lastRound * Number(periodNs)) / 1e6
  load.toNs = inRound(load, lastRound, repetition).toNs
  for (const area of Object.values(load.areas)) {
    area.planned *= rounds.length
    area.sent = area.planned
  }
}

/** Unpacks a recording without cases into a folder, and repeats it. */
export function repeatRecording(recording: string, folder: string, times: number): void {
  unpackRecording(recording, folder)
  const [recordFile, readsFile] = [join(folder, 'record.json'), join(folder, 'final-reads.json')]
  const record = readJson(recordFile) as StoredRecord
  const reads = readJson(readsFile) as StoredReads
  const dataSets = [record, ...(record.otherDataSets ?? [])]
  const [fromNs, toNs] = [BigInt(record.load.fromNs), BigInt(record.load.toNs)]
  const isInLoad = (atNs: string): boolean => BigInt(atNs) >= fromNs && BigInt(atNs) < toNs
  const operationsFile = join(folder, 'ops.ndjson')
  const operations = readLines<Operation>(operationsFile).filter(({ intendedNs }) => isInLoad(intendedNs))
  const writes = operations.filter(({ kind }) => kind === 'write')
  const repetition: Repetition = {
    rounds: Array.from({ length: times }, (_, round) => round),
    periodNs: toNs - fromNs,
    epochs: Math.max(0, new Set(writes.flatMap(({ epoch }) => epoch ?? [])).size - 1),
    names: new Set([...namesOfWrites(writes, reads), ...record.faults.map(({ id }) => id)]),
  }

  const perRound = ({ probe, dataSet, area }: Operation): number =>
    probe ? probesPerRound : (dataSets.find((stored) => stored.dataSet === dataSet) ?? record).load.areas[area]!.planned
  writeFileSync(operationsFile, '')
  for (const round of repetition.rounds) {
    const copies = inRound(operations, round, repetition)
    appendLines(
      operationsFile,
      copies.map((copy) => ({ ...copy, seq: copy.seq + round * perRound(copy) })),
    )
  }
  for (const name of ['samples', 'timeline', 'logs']) {
    const file = join(folder, `${name}.ndjson`)
    const lines = readLines<{ atNs: string }>(file).filter(({ atNs }) => BigInt(atNs) < toNs)
    const during = lines.filter(({ atNs }) => isInLoad(atNs))
    writeFileSync(file, '')
    for (const round of repetition.rounds) appendLines(file, round === 0 ? lines : inRound(during, round, repetition))
  }

  for (const dataSet of dataSets) repeatDataSet(dataSet, BigInt(record.originNs), repetition)
  record.endNs = inRound({ endNs: record.endNs }, times - 1, repetition).endNs
  writeFileSync(recordFile, JSON.stringify(record))
  writeFileSync(readsFile, JSON.stringify(withAllWrites(reads, repetition)))
}
