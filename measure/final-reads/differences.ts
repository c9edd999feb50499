// What stores disagree about: counted, with the writes that it is about, and the first of it in words.

const inWords = 20

export class Differences {
  readonly #sentences: string[] = []
  readonly #writes = new Set<string>()
  #count = 0

  /** @param write its id, where the difference is about one */
  add(sentence: () => string, write: string | null = null): void {
    this.#count += 1
    if (write !== null) this.#writes.add(write)
    if (this.#sentences.length < inWords) this.#sentences.push(sentence())
  }

  get count(): number {
    return this.#count
  }

  get writes(): readonly string[] {
    return [...this.#writes]
  }

  get sentences(): readonly string[] {
    return this.#sentences
  }
}

const longestShown = 80

/** A value in a sentence. */
export function shown(value: string): string {
  return value.length > longestShown ? `${value.slice(0, longestShown)}…` : value
}
