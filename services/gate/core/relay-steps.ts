// Moves events from the outbox to the region's Kafka while the region's permit is valid, and deletes a row once every region's
// Kafka has its event. It begins at the oldest row that is left, so a new primary sends again whatever isn't known everywhere.
// A relay that was interrupted goes on where it was: on a busy machine it is interrupted often, and all of it sent again each time
// would have every region's Kafka and bridge busier still.
// With `commit: quorum` nothing leaves that the quorum does not have: a row can be seen without it, after its commit was told to
// stop waiting, while its postmaster dies, and after Postgres has recovered from a crash.
// The steps that the app carries out, and the simulator too.
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { asks, type Procedure } from '#runtime/procedure.ts'
import { Confirmations } from './confirmations.ts'
import { OutboxCursor } from './outbox-cursor.ts'

/** One look at the outbox sees so many rows at most. */
export const batchSize = 500
/** Only rows whose write the gate did not acknowledge wait this long: an acknowledgement wakes the relay. */
const idleLookMs = 2000
/** The batch interval of the whole bus: bridges and projections process each batch as it arrives. */
const gatherMs = 500
const positionsEveryMs = 1000
const longestUnconfirmed = 50_000
const retryMs = 500
const confirmedEveryMs = 100
/** Rows that nobody confirms are left for a later look meanwhile: what is done is still deleted. */
const confirmedWithinMs = 1000

export interface OutboxRow {
  readonly seq: string
}

/** What one look saw. `flushed`: a position above all of it. */
export interface OutboxLook<Row extends OutboxRow> {
  readonly epoch: number
  readonly rows: readonly Row[]
  readonly xmin: bigint
  readonly xmax: bigint
  readonly flushed: string
}

/** The last record in a partition. */
export interface Place {
  readonly offset: number
  readonly eventId: string
}

/** Each fails if its end of the way does not answer: then both are opened again. */
export interface RelayCommands<Row extends OutboxRow> {
  /** @returns the id of the topic */
  openKafka(): string
  /** Whether these records are still where they were. */
  areKept(places: ReadonlyMap<number, Place>): boolean
  openOutbox(): void
  /** Rows above `settled` but for those. */
  look(settled: bigint, without: readonly bigint[]): OutboxLook<Row>
  /** Whether the quorum has all WAL up to there. */
  isConfirmed(flushed: string): boolean
  /** @returns by partition, the last record */
  produce(rows: readonly Row[], epoch: number): ReadonlyMap<number, Place>
  topicId(): string | null
  /** A drain sees it from then on, and waits for its end. */
  beginDeletion(): void
  endDeletion(seqs: readonly string[], epoch: number): void
  /** Ends early if there may be something to send, or a permit to send it under. */
  idle(ms: number): void
  pause(ms: number): void
}

export interface RelayFacts {
  readonly region: Region
  readonly others: readonly Region[]
  readonly commit: CommitMode
  readonly nowMs: () => number
  readonly isStopped: () => boolean
  /** The epoch of the valid permit; null: keep still. */
  readonly permittedEpoch: () => number | null
  /** Asks every other region's bridge, none of which is waited for: a dead one must not hold up the events. */
  readonly askPositions: (confirmations: Confirmations) => void
  /** Both ends are let go of. */
  readonly close: () => void
  readonly interrupted: (error: Error) => void
}

/** What one epoch's relaying has put into one Kafka topic; outlives the sessions to both ends. */
interface Books {
  readonly epoch: number
  readonly topicId: string
  readonly confirmations: Confirmations
  readonly last: Map<number, Place>
}

type Steps<Row extends OutboxRow, Result> = Procedure<RelayCommands<Row>, Result>

export class RelaySteps<Row extends OutboxRow> {
  readonly #facts: RelayFacts
  readonly #ask = asks<RelayCommands<Row>>()
  #books: Books | null = null
  #isAtWork = false
  sent = 0
  done = 0

  constructor(facts: RelayFacts) {
    this.#facts = facts
  }

  /** Null: no epoch is relayed now. */
  get confirmations(): Confirmations | null {
    return this.#isAtWork ? (this.#books?.confirmations ?? null) : null
  }

  *run(): Steps<Row, void> {
    const { isStopped, permittedEpoch, close, interrupted } = this.#facts
    while (!isStopped()) {
      const epoch = permittedEpoch()
      if (epoch === null) {
        yield* this.#ask('idle', idleLookMs)
        continue
      }
      try {
        yield* this.#relayUnder(epoch)
      } catch (error) {
        if (isStopped()) break
        interrupted(error as Error)
        yield* this.#ask('pause', retryMs)
      } finally {
        this.#isAtWork = false
        close()
      }
    }
  }

  *#gather({ unconfirmed }: Confirmations): Steps<Row, void> {
    if (unconfirmed === 0) yield* this.#ask('idle', idleLookMs)
    if (!this.#facts.isStopped()) yield* this.#ask('pause', gatherMs)
  }

  #isPermitted(epoch: number): boolean {
    return !this.#facts.isStopped() && this.#facts.permittedEpoch() === epoch
  }

  *#relayUnder(epoch: number): Steps<Row, void> {
    const books = yield* this.#open(epoch)
    const { confirmations } = books
    const cursor = new OutboxCursor(confirmations.seqs.map(BigInt))
    let askedAtMs = Number.NEGATIVE_INFINITY
    while (this.#isPermitted(epoch) && !confirmations.mustStartOver) {
      const count = yield* this.#send(books, cursor)
      if (count === null) return
      this.sent += count
      if (confirmations.unconfirmed > 0 && this.#facts.nowMs() - askedAtMs >= positionsEveryMs) {
        askedAtMs = this.#facts.nowMs()
        yield* this.#expectSameTopic(books)
        this.#facts.askPositions(confirmations)
      }
      this.done += yield* this.#deleteDone(books)
      if (count < batchSize) yield* this.#gather(confirmations)
    }
  }

  /** The books of the last run are gone on with if they are of the same epoch and topic, and all that they have is still there. */
  *#open(epoch: number): Steps<Row, Books> {
    const { region, others } = this.#facts
    const topicId = yield* this.#ask('openKafka')
    const last = this.#books
    const isSame = last?.epoch === epoch && last.topicId === topicId && !last.confirmations.mustStartOver
    if (!isSame || !(yield* this.#ask('areKept', last.last))) {
      const confirmations = new Confirmations({ origin: region, topicId, others, longest: longestUnconfirmed })
      this.#books = { epoch, topicId, confirmations, last: new Map() }
    }
    yield* this.#ask('openOutbox')
    this.#isAtWork = true
    return this.#books as Books
  }

  /**
   * One look at the outbox, and everything it found into Kafka once the quorum has it.
   * @returns how many events; null if Postgres is in another epoch
   */
  *#send({ epoch, confirmations, last }: Books, cursor: OutboxCursor): Steps<Row, number | null> {
    const look = yield* this.#ask('look', cursor.settled, cursor.sent)
    if (look.epoch !== epoch) {
      yield* this.#ask('pause', retryMs)
      return null
    }
    const { rows, xmin, xmax, flushed } = look
    if (rows.length > 0) {
      if (!(yield* this.#isConfirmed(flushed, epoch))) return 0
      if (!this.#isPermitted(epoch)) return null
      const places = yield* this.#ask('produce', rows, epoch)
      for (const [partition, place] of places) last.set(partition, place)
      const offsets = new Map([...places].map(([partition, { offset }]) => [partition, offset]))
      confirmations.sent(
        rows.map(({ seq }) => seq),
        offsets,
        this.#facts.nowMs(),
      )
    }
    cursor.looked({ seqs: rows.map(({ seq }) => BigInt(seq)), isCut: rows.length === batchSize, xmin, xmax })
    return rows.length
  }

  *#isConfirmed(flushed: string, epoch: number): Steps<Row, boolean> {
    if (this.#facts.commit === 'async') return true
    const deadlineMs = this.#facts.nowMs() + confirmedWithinMs
    while (!(yield* this.#ask('isConfirmed', flushed))) {
      if (!this.#isPermitted(epoch) || this.#facts.nowMs() > deadlineMs) return false
      yield* this.#ask('pause', confirmedEveryMs)
    }
    return true
  }

  /** Fails if the Kafka that events were sent to is gone, and with it what no other region has yet. */
  *#expectSameTopic({ topicId }: Books): Steps<Row, void> {
    const seen = yield* this.#ask('topicId')
    if (seen !== topicId) throw new Error(`expected topic ${topicId}, saw ${seen ?? 'none'}`)
  }

  /** What is not permitted any more is left in the table: another run sends it again. */
  *#deleteDone({ epoch, confirmations }: Books): Steps<Row, number> {
    const seqs = this.#isPermitted(epoch) ? confirmations.takeDone() : []
    if (seqs.length === 0) return 0
    // From its beginning on a drain sees the transaction and waits for it; before, this one sees the drain.
    yield* this.#ask('beginDeletion')
    const isPermitted = this.#isPermitted(epoch)
    yield* this.#ask('endDeletion', isPermitted ? seqs : [], epoch)
    return isPermitted ? seqs.length : 0
  }
}
