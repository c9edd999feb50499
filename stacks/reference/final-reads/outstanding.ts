// Tracks the writes not yet found in a region's store, so that only those are queried again.

export class PendingWrites {
  readonly #count: number
  #left: readonly string[]

  constructor(ids: readonly string[]) {
    this.#count = ids.length
    this.#left = ids
  }

  get left(): readonly string[] {
    return this.#left
  }

  found(isPresent: (id: string) => boolean): void {
    this.#left = this.#left.filter((id) => !isPresent(id))
  }

  /** Returns a progress message, or an empty array if all writes were found. */
  missing(store: string): readonly string[] {
    return this.#left.length === 0
      ? []
      : [`${store}: ${this.#left.length} of ${this.#count} acked writes have not arrived yet`]
  }
}
