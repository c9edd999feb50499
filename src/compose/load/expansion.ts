// Bounds the text that variables expand to, before firedrill or Docker Compose expands them.
import { readFileSync, statSync } from 'node:fs'
import { decodeText } from '#plan/files/decode-text.ts'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { expansionLimit, maxExpandedLength } from '#schema/values.ts'
import { displayPath, referencesIn, type Variables } from './source-file.ts'

/**
 * Returns no bytes for anything but a readable file, because Compose itself reports missing files.
 * @returns null if the file is too large
 */
function readOptionalBytes(path: string): Buffer | null {
  try {
    const stats = statSync(path)
    if (stats.size > maxExpandedLength) return null
    return stats.isFile() ? readFileSync(path) : Buffer.alloc(0)
  } catch {
    return Buffer.alloc(0)
  }
}

/** Reads a file that belongs to a service, and may have any encoding. @returns null if the file is too large */
export function readOptionalFile(path: string): string | null {
  return readOptionalBytes(path)?.toString() ?? null
}

/** Adds up the size of the expanded texts. Every method throws RunbookInvalid once the total exceeds the limit. */
export class ExpansionBudget {
  /** An upper bound on the expanded length of each variable. */
  readonly #lengths: Map<string, number>
  #total = 0
  /** The variables that the texts refer to. */
  readonly references = new Set<string>()
  /** The texts of the env files that were read, by path. */
  readonly envFiles = new Map<string, string>()

  constructor(variables: Variables = {}) {
    this.#lengths = new Map(Object.entries(variables).map(([name, value = '']) => [name, value.length]))
  }

  add(path: string, length: number): void {
    this.#total += length
    if (this.#total > maxExpandedLength)
      throw new RunbookInvalid([
        `${displayPath(path)}: the variables expand to more than ${expansionLimit}. Shorten them or use them less often.`,
      ])
  }

  /** @returns an upper bound on the expanded length */
  addText(path: string, text: string, lengths = this.#lengths): number {
    let { length } = text
    for (const name of referencesIn(text)) {
      this.references.add(name)
      length += Math.max(lengths.get(name) ?? 0, this.#lengths.get(name) ?? 0)
    }
    this.add(path, length)
    return length
  }

  /**
   * Reads an env file, and adds its expanded size to the total. A value can refer to earlier ones in the file.
   * @param lengths receives the lengths of the file's variables. By default they are global, as those of `.env` are.
   */
  readEnvFile(path: string, lengths = this.#lengths): string {
    const bytes = readOptionalBytes(path)
    if (bytes === null) this.add(path, Number.POSITIVE_INFINITY)
    const text = decodeText(bytes ?? Buffer.alloc(0), displayPath(path))
    let name = ''
    for (const [index, line] of text.split('\n').entries()) {
      name = /^\s*(?:export\s+)?(\w+)\s*[=:]/.exec(line)?.[1] ?? name
      lengths.set(name, this.addText(`${path}:${index + 1}`, `${line}\n`, lengths) + (lengths.get(name) ?? 0))
    }
    this.envFiles.set(path, text)
    return text
  }
}
