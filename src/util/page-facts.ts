// Reduces a response's body to the text that a record may hold.
import { hash, randomUUID } from 'node:crypto'
import { keyMark, maxBlocks, type PageFacts, valueMark } from '#schema/load/page.ts'
import { truncate } from '#schema/names.ts'
import { anyKey } from './keys.ts'
import { readPage } from './page-text.ts'
import type { Redact } from './secrets.ts'

const maxBlockLength = 300
/** Never recorded, so that nobody can find a number by trying digests. */
const digestKey = randomUUID()
/** Other scripts than Latin may have no spaces, so a word ends where they begin. */
const word = /[!-~\p{Nd}]+/gu
/** A word with a digit, an address, a redacted secret, a character of our marks, or the length of a token. */
const maskedWord = /[\p{Nd}@*#${}]|.{20}/u
const plainNumber = /^\W{0,2}\d+([.,]\d+){0,2}\W{0,2}$/

function maskWord(text: string): string {
  if (!maskedWord.test(text)) return text
  if (text.search(anyKey) >= 0) return keyMark
  if (!plainNumber.test(text)) return valueMark
  return valueMark + Number.parseInt(hash('sha256', digestKey + text).slice(0, 4), 16)
}

export function factsOfBody(body: string, redact: Redact): Pick<PageFacts, 'blocks' | 'headings'> {
  const { blocks, headings } = readPage(redact(body))
  // Redact again, because decoding HTML or JSON can reveal a secret that was escaped.
  const mask = (texts: readonly string[]): readonly string[] =>
    texts.slice(0, maxBlocks).map((text) => truncate(redact(text).replaceAll(word, maskWord), maxBlockLength))
  return { blocks: mask(blocks), headings: mask(headings) }
}
