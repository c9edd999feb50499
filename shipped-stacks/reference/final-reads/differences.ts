// Counts differences between stores, records the affected write IDs, and keeps descriptions of the first few.
import { truncate } from '#schema/names.ts'

const maxDescriptions = 20

export class Differences {
  readonly #sentences: string[] = []
  readonly #writes = new Set<string>()
  #count = 0

  /** @param write the ID of the affected write, if any */
  add(sentence: () => string, write: string | null = null): void {
    this.#count += 1
    if (write !== null) this.#writes.add(write)
    if (this.#sentences.length < maxDescriptions) this.#sentences.push(sentence())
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

const maxValueLength = 80

export function truncateValue(value: string): string {
  return truncate(value, maxValueLength)
}
