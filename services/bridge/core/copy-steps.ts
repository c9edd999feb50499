// Copies one source region's orders into the region's own Kafka, for as long as it is told to; failures only make it begin again.
// A Kafka of its own that was lost with its disk is filled first: with all that the source's log holds, what was born in the own
// region included, each event once (copy-rules.ts says which and why). The steps that the bridge carries out, and the simulator too.
import { bridgeHeaders, type BridgeCheckpoint, type BridgeSource, copiesPartition } from '#protocol/bus.ts'
import { eventHeaders } from '#protocol/order.ts'
import type { Region } from '#protocol/sites.ts'
import { asks, type Procedure } from '#runtime/procedure.ts'
import { beginAt, fetchOffsets, isFilled, isHistory, judge, type LogSpan, type Verdict } from './copy-rules.ts'

const checkpointEveryMs = 5000
const firstPauseMs = 100
const longestPauseMs = 1000

export interface SourceRecord {
  readonly offset: number
  readonly headers: Readonly<Record<string, string>>
}

/** What one partition gave. */
export interface Fetched<Copied extends SourceRecord> {
  readonly partition: number
  readonly records: readonly Copied[]
  readonly nextOffset: number
}

/** Each fails if its Kafka does not answer: then both are opened again. */
export interface CopyCommands<Copied extends SourceRecord> {
  /** @returns the id of the own Kafka's topic */
  openLocal(): string | null
  readCheckpoint(): BridgeCheckpoint | null
  openSource(): { readonly id: string; readonly log: readonly LogSpan[] }
  /** The own Kafka is to be filled: what it holds already has to be known. */
  beginFilling(localTopicId: string): void
  /** @param offsets by partition */
  fetch(offsets: ReadonlyMap<number, number>): readonly Fetched<Copied>[]
  /** While the own Kafka is being filled each copier must know what the others have brought: one after another. */
  takeTurn(): void
  /** By partition. */
  produce(copies: ReadonlyMap<number, readonly Copied[]>): void
  writeCheckpoint(checkpoint: BridgeCheckpoint): void
  /** Fails if the own Kafka is gone, and perhaps recreated. */
  expectLocal(): void
  pause(ms: number): void
}

/** What all copiers of a bridge know together. */
export interface Knowledge {
  /** The highest epoch that any controller or record told of. */
  epoch: number
  copied: number
  refused: number
}

export interface CopyFacts {
  readonly source: Region
  readonly knowledge: Knowledge
  readonly nowMs: () => number
  readonly isStopped: () => boolean
  /** Whether the own Kafka is being filled, and holds an event. */
  readonly isFilling: () => boolean
  readonly isHeld: (eventId: string) => boolean
  readonly nowHeld: (eventIds: ReadonlySet<string>) => void
  readonly endTurn: () => void
  /** All that the source has was brought. */
  readonly filled: () => void
  readonly copying: (from: BridgeCheckpoint) => void
  readonly judged: (verdict: Verdict) => void
  /** Both ends are let go of. */
  readonly close: () => void
  /** @returns whether the source has no such offset any more */
  readonly interrupted: (error: Error) => boolean
}

type Steps<Copied extends SourceRecord, Result> = Procedure<CopyCommands<Copied>, Result>

export class CopySteps<Copied extends SourceRecord> {
  readonly #facts: CopyFacts
  readonly #ask = asks<CopyCommands<Copied>>()
  /** Highest epoch copied in this session, by source partition. */
  readonly #copiedEpochs = new Map<number, number>()
  #state: BridgeCheckpoint | null = null
  #localTopicId: string | null = null
  #checkpointedAtMs = Number.NEGATIVE_INFINITY
  #isDirty = false

  constructor(facts: CopyFacts) {
    this.#facts = facts
  }

  /** What is safely in the region's own Kafka; null before the first look at it. */
  position(): BridgeSource | null {
    if (this.#state === null) return null
    const { source, topicId, offsets, historyTo } = this.#state
    return { source, topicId, offsets: [...offsets], historyTo }
  }

  *run(): Steps<Copied, void> {
    const { isStopped, knowledge, interrupted, close } = this.#facts
    let pauseMs = firstPauseMs
    while (!isStopped()) {
      const before = knowledge.copied
      try {
        yield* this.#session()
      } catch (error) {
        if (isStopped()) break
        if (interrupted(error as Error)) this.#state = null
      } finally {
        close()
      }
      pauseMs = knowledge.copied > before ? firstPauseMs : Math.min(pauseMs * 2, longestPauseMs)
      yield* this.#ask('pause', pauseMs)
    }
  }

  *#session(): Steps<Copied, void> {
    const { source, knowledge, isStopped, isFilling, endTurn } = this.#facts
    const localTopicId = yield* this.#ask('openLocal')
    // What was copied into a Kafka that is no more must be copied again.
    if (localTopicId !== this.#localTopicId) this.#state = null
    this.#localTopicId = localTopicId
    this.#copiedEpochs.clear()
    const known = this.#state ?? (yield* this.#ask('readCheckpoint'))
    const state = { ...beginAt(known, source, yield* this.#ask('openSource')) }
    if (state.historyTo !== null) yield* this.#ask('beginFilling', localTopicId ?? '')
    this.#state = state
    knowledge.epoch = Math.max(knowledge.epoch, state.epoch)
    this.#facts.copying(state)
    yield* this.#checkpoint(state, this.#endHistory(state))
    while (!isStopped()) {
      const fetched = yield* this.#ask('fetch', fetchOffsets(state))
      if (isFilling()) {
        yield* this.#ask('takeTurn')
        try {
          yield* this.#take(state, fetched)
        } finally {
          endTurn()
        }
      } else yield* this.#take(state, fetched)
      yield* this.#checkpoint(state, this.#endHistory(state))
      // While nothing is copied nothing else would tell that the own Kafka is gone.
      if (fetched.every((each) => each.records.length === 0)) yield* this.#ask('expectLocal')
    }
  }

  /** @returns whether history ended just now */
  #endHistory(state: BridgeCheckpoint): boolean {
    if (state.historyTo === null || !isFilled(state)) return false
    state.historyTo = null
    this.#facts.filled()
    return true
  }

  *#take(state: BridgeCheckpoint, fetched: readonly Fetched<Copied>[]): Steps<Copied, void> {
    const { knowledge } = this.#facts
    const eventIds = new Set<string>()
    const copies = new Map<number, Copied[]>()
    for (const each of fetched)
      for (const record of this.#copiesOf(state, each, eventIds)) {
        const partition = this.#destinationOf(record, each.partition)
        const records = copies.get(partition) ?? []
        records.push(record)
        copies.set(partition, records)
      }
    // What decides refusals must outlast the bridge, hence before it takes effect: else what is refused now is taken in later.
    if (knowledge.epoch > state.epoch) yield* this.#checkpoint(state, true)
    if (copies.size > 0) yield* this.#ask('produce', copies)
    this.#facts.nowHeld(eventIds)
    for (const records of copies.values()) knowledge.copied += records.length
    for (const { partition, nextOffset } of fetched) {
      if (state.offsets[partition] === nextOffset) continue
      state.offsets[partition] = nextOffset
      this.#isDirty = true
    }
  }

  /**
   * The first copy of each epoch keeps its partition number and acts as a fence there: the projection refuses records that the local
   * relay appends after it under a lower epoch.
   */
  #destinationOf({ headers }: Copied, sourcePartition: number): number {
    const epoch = Number(headers[eventHeaders.epoch]) || 0
    if (epoch <= (this.#copiedEpochs.get(sourcePartition) ?? 0)) return copiesPartition
    this.#copiedEpochs.set(sourcePartition, epoch)
    return sourcePartition
  }

  /** @param eventIds those of the batch so far */
  #copiesOf(state: BridgeCheckpoint, fetched: Fetched<Copied>, eventIds: Set<string>): readonly Copied[] {
    const { source, knowledge, isHeld, judged } = this.#facts
    const copies: Copied[] = []
    for (const record of fetched.records) {
      const eventId = record.headers[eventHeaders.id] ?? ''
      const verdict = judge(record.headers, source, {
        epoch: knowledge.epoch,
        isHistory: isHistory(state, fetched.partition, record.offset),
        isHeld: isHeld(eventId) || eventIds.has(eventId),
      })
      judged(verdict)
      if (verdict === 'refused') knowledge.refused += 1
      if (verdict !== 'copy') continue
      eventIds.add(eventId)
      knowledge.epoch = Math.max(knowledge.epoch, Number(record.headers[eventHeaders.epoch]) || 0)
      const headers = { ...record.headers }
      headers[bridgeHeaders.topicId] = state.topicId
      headers[bridgeHeaders.offset] = String(record.offset)
      copies.push({ ...record, headers })
    }
    return copies
  }

  *#checkpoint(state: BridgeCheckpoint, isUrgent: boolean): Steps<Copied, void> {
    const nowMs = this.#facts.nowMs()
    const isDue = this.#isDirty && nowMs - this.#checkpointedAtMs >= checkpointEveryMs
    if (!isDue && !isUrgent) return
    state.epoch = this.#facts.knowledge.epoch
    yield* this.#ask('writeCheckpoint', state)
    this.#checkpointedAtMs = nowMs
    this.#isDirty = false
  }
}
