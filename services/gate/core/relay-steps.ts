// Publishes outbox events to the local Kafka while the permit is valid, and deletes each row once every region has its
// event. A new primary starts at the oldest remaining row, so it resends all unconfirmed events. An interrupted relay
// resumes where it stopped, because resending everything would add load to a machine that is already busy.
// With `commit: quorum`, an event is published only after a quorum has its row. Visibility does not prove that: a row
// also becomes visible when a commit's wait is cancelled, when the postmaster dies, and after crash recovery.
// The gate and the simulator both run this procedure.
import type { Region } from '#schema/topology/sites.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import { createCommandCaller, type Procedure } from '#services/shared/procedure.ts'
import { Confirmations } from './confirmations.ts'
import { OutboxCursor } from './outbox-cursor.ts'

/** Maximum number of rows per outbox scan. */
export const batchSize = 500
/** Only rows whose write the gate did not acknowledge wait this long: an acknowledgement wakes the relay. */
const idlePollMs = 2000
/** The batch interval of the whole bus: bridges and projections process each batch as it arrives. */
const gatherMs = 500
const positionsEveryMs = 1000
const maxUnconfirmed = 50_000
const retryMs = 500
const confirmedEveryMs = 100
/** Maximum wait for the quorum. The rows are then left for a later scan, so that deletions are not blocked. */
const confirmedWithinMs = 1000

export interface OutboxRow {
  readonly seq: string
}

/** Result of one outbox scan. `flushed` is an LSN above all of its rows. */
export interface OutboxBatch<Row extends OutboxRow> {
  readonly epoch: number
  readonly rows: readonly Row[]
  readonly xmin: bigint
  readonly xmax: bigint
  readonly flushed: string
}

/** The last record in a partition. */
export interface RecordPosition {
  readonly offset: number
  readonly eventId: string
}

/** A command fails if Postgres or Kafka does not respond. Both connections are then reopened. */
export interface RelayCommands<Row extends OutboxRow> {
  /** @returns the id of the topic */
  openKafka(): string
  /** Whether Kafka still has these records at these offsets. */
  areKept(places: ReadonlyMap<number, RecordPosition>): boolean
  openOutbox(): void
  /** Reads the rows above `settled`, excluding those in `without`. */
  scan(settled: bigint, without: readonly bigint[]): OutboxBatch<Row>
  /** Whether a quorum has flushed the WAL up to this LSN. */
  isConfirmed(flushed: string): boolean
  /** @returns by partition, the last record */
  produce(rows: readonly Row[], epoch: number): ReadonlyMap<number, RecordPosition>
  topicId(): string | null
  /** Begins the transaction. A drain that starts later waits for it. */
  beginDeletion(): void
  endDeletion(seqs: readonly string[], epoch: number): void
  /** Sleeps, but wakes early after a write or a permit change. */
  idle(ms: number): void
  pause(ms: number): void
}

export interface RelayContext {
  readonly region: Region
  readonly others: readonly Region[]
  readonly commit: CommitMode
  readonly nowMs: () => number
  readonly isStopped: () => boolean
  /** Epoch of the valid permit; null if the relay must not send. */
  readonly permittedEpoch: () => number | null
  /** Queries the other regions' bridges in the background, so that a dead bridge cannot delay events. */
  readonly askPositions: (confirmations: Confirmations) => void
  /** Closes the Postgres and Kafka connections. */
  readonly close: () => void
  readonly interrupted: (error: Error) => void
}

/** The events sent to one topic in one epoch. This state survives reconnections. */
interface RelayProgress {
  readonly epoch: number
  readonly topicId: string
  readonly confirmations: Confirmations
  readonly last: Map<number, RecordPosition>
}

type Steps<Row extends OutboxRow, Result> = Procedure<RelayCommands<Row>, Result>

export class RelaySteps<Row extends OutboxRow> {
  readonly #facts: RelayContext
  readonly #io = createCommandCaller<RelayCommands<Row>>()
  #progress: RelayProgress | null = null
  #isAtWork = false
  sent = 0
  done = 0

  constructor(facts: RelayContext) {
    this.#facts = facts
  }

  /** Null while the relay is inactive. */
  get confirmations(): Confirmations | null {
    return this.#isAtWork ? (this.#progress?.confirmations ?? null) : null
  }

  *run(): Steps<Row, void> {
    const { isStopped, permittedEpoch, close, interrupted } = this.#facts
    while (!isStopped()) {
      const epoch = permittedEpoch()
      if (epoch === null) {
        yield* this.#io('idle', idlePollMs)
        continue
      }
      try {
        yield* this.#relayUnder(epoch)
      } catch (error) {
        if (isStopped()) break
        interrupted(error as Error)
        yield* this.#io('pause', retryMs)
      } finally {
        this.#isAtWork = false
        close()
      }
    }
  }

  *#gather({ unconfirmed }: Confirmations): Steps<Row, void> {
    if (unconfirmed === 0) yield* this.#io('idle', idlePollMs)
    if (!this.#facts.isStopped()) yield* this.#io('pause', gatherMs)
  }

  #isPermitted(epoch: number): boolean {
    return !this.#facts.isStopped() && this.#facts.permittedEpoch() === epoch
  }

  *#relayUnder(epoch: number): Steps<Row, void> {
    const progress = yield* this.#open(epoch)
    const { confirmations } = progress
    const cursor = new OutboxCursor(confirmations.seqs.map(BigInt))
    let lastQueryMs = Number.NEGATIVE_INFINITY
    while (this.#isPermitted(epoch) && !confirmations.mustStartOver) {
      const count = yield* this.#send(progress, cursor)
      if (count === null) return
      this.sent += count
      if (confirmations.unconfirmed > 0 && this.#facts.nowMs() - lastQueryMs >= positionsEveryMs) {
        lastQueryMs = this.#facts.nowMs()
        yield* this.#expectSameTopic(progress)
        this.#facts.askPositions(confirmations)
      }
      this.done += yield* this.#deleteDone(progress)
      if (count < batchSize) yield* this.#gather(confirmations)
    }
  }

  /** Connects, and resumes the previous progress if epoch and topic are unchanged and Kafka still has its records. */
  *#open(epoch: number): Steps<Row, RelayProgress> {
    const { region, others } = this.#facts
    const topicId = yield* this.#io('openKafka')
    const last = this.#progress
    const isSame = last?.epoch === epoch && last.topicId === topicId && !last.confirmations.mustStartOver
    if (!isSame || !(yield* this.#io('areKept', last.last))) {
      const confirmations = new Confirmations({ origin: region, topicId, others, longest: maxUnconfirmed })
      this.#progress = { epoch, topicId, confirmations, last: new Map() }
    }
    yield* this.#io('openOutbox')
    this.#isAtWork = true
    return this.#progress as RelayProgress
  }

  /**
   * Scans the outbox once and publishes the rows after a quorum has them.
   * @returns the number of events sent, or null if the epoch has changed
   */
  *#send({ epoch, confirmations, last }: RelayProgress, cursor: OutboxCursor): Steps<Row, number | null> {
    const batch = yield* this.#io('scan', cursor.settled, cursor.sent)
    if (batch.epoch !== epoch) {
      yield* this.#io('pause', retryMs)
      return null
    }
    const { rows, xmin, xmax, flushed } = batch
    if (rows.length > 0) {
      if (!(yield* this.#isConfirmed(flushed, epoch))) return 0
      if (!this.#isPermitted(epoch)) return null
      const places = yield* this.#io('produce', rows, epoch)
      for (const [partition, place] of places) last.set(partition, place)
      const offsets = new Map([...places].map(([partition, { offset }]) => [partition, offset]))
      confirmations.sent(
        rows.map(({ seq }) => seq),
        offsets,
        this.#facts.nowMs(),
      )
    }
    cursor.advance({ seqs: rows.map(({ seq }) => BigInt(seq)), isCut: rows.length === batchSize, xmin, xmax })
    return rows.length
  }

  *#isConfirmed(flushed: string, epoch: number): Steps<Row, boolean> {
    if (this.#facts.commit === 'async') return true
    const deadlineMs = this.#facts.nowMs() + confirmedWithinMs
    while (!(yield* this.#io('isConfirmed', flushed))) {
      if (!this.#isPermitted(epoch) || this.#facts.nowMs() > deadlineMs) return false
      yield* this.#io('pause', confirmedEveryMs)
    }
    return true
  }

  /** Throws if Kafka was recreated, because events that were not yet replicated must then be resent. */
  *#expectSameTopic({ topicId }: RelayProgress): Steps<Row, void> {
    const currentId = yield* this.#io('topicId')
    if (currentId !== topicId)
      throw new Error(`Kafka topic ${topicId} no longer exists (current ID: ${currentId ?? 'none'})`)
  }

  /** Deletes confirmed rows. If the permit has expired, they stay in the outbox and are resent later. */
  *#deleteDone({ epoch, confirmations }: RelayProgress): Steps<Row, number> {
    const seqs = this.#isPermitted(epoch) ? confirmations.takeDone() : []
    if (seqs.length === 0) return 0
    // A drain that starts after BEGIN waits for this transaction. An earlier one is detected by the permit check.
    yield* this.#io('beginDeletion')
    const isPermitted = this.#isPermitted(epoch)
    yield* this.#io('endDeletion', isPermitted ? seqs : [], epoch)
    return isPermitted ? seqs.length : 0
  }
}
