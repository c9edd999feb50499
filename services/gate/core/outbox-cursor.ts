// Reads a table by sequence number without missing rows whose transactions commit out of order.
// No new row can appear at or below `settled`. Each scan records its highest sequence number and its xmax. When a later
// scan's xmin reaches that xmax, all those transactions have ended and their rows were visible, so `settled` advances.

export interface OutboxScan {
  /** Rows above `settled` that were not sent yet, ascending. */
  readonly seqs: readonly bigint[]
  /** The scan hit its row limit. */
  readonly isCut: boolean
  /** Every transaction with a lower id had ended. */
  readonly xmin: bigint
  /** Higher than every transaction ID assigned so far. */
  readonly xmax: bigint
}

export class OutboxCursor {
  #settled = 0n
  #sent: Set<bigint>
  #mark: { highest: bigint; xmax: bigint } | null = null

  /** @param sent sequence numbers that an earlier cursor already sent, and that scans should skip */
  constructor(sent: readonly bigint[] = []) {
    this.#sent = new Set(sent)
  }

  get settled(): bigint {
    return this.#settled
  }

  /** Sequence numbers that the next scan should skip. */
  get sent(): readonly bigint[] {
    return [...this.#sent]
  }

  /** Call this after all rows of the scan have been sent. */
  advance(scan: OutboxScan): void {
    for (const seq of scan.seqs) this.#sent.add(seq)
    const last = scan.seqs.at(-1) ?? null
    const mark = this.#mark
    const reaches = mark !== null && (!scan.isCut || (last !== null && last >= mark.highest))
    if (mark !== null && reaches && scan.xmin >= mark.xmax) {
      this.#settled = mark.highest
      this.#sent = new Set([...this.#sent].filter((seq) => seq > this.#settled))
      this.#mark = null
    }
    if (this.#mark === null && this.#sent.size > 0) {
      const highest = [...this.#sent].reduce((max, seq) => (seq > max ? seq : max))
      this.#mark = { highest, xmax: scan.xmax }
    }
  }
}
