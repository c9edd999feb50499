// Finds the text that a page lacks in one region. Text can also vanish because time passes or the load writes, but then
// it does not return. So text counts as missing only if it reappears after the next move to another region.
import type { PageReading } from '#schema/record/app-state.ts'
import { withoutVariableText } from '#util/page-phrases.ts'
import { readPage, shorten } from '#util/page-text.ts'
import type { Redact } from '#util/secrets.ts'
import type { Browse, Visit } from './browser.ts'
import type { CollectedPage } from './collect.ts'

export interface AbsentBlock {
  readonly text: string
  /** Whether the page has a new block with as many words, which may show another value instead. */
  readonly isReplaced: boolean
}

/**
 * Matches times and durations, and the addresses and IDs of containers. Such text may vanish and return without any
 * data being lost.
 */
const circumstance =
  /\b(ago|now|(sec|second|min|minute|hour)s?|\d+(\.\d+)? ?[mµ]?s|\d+:\d\d|\d+(\.\d+){3}|[\da-f]{12})\b/i
/**
 * The number of consecutive responses that must contain a text. Randomly chosen content is unlikely to be in so many.
 */
const confirmations = 8
const maxQuoteLength = 60

const blocksOf = ({ response }: Visit): ReadonlySet<string> => new Set(readPage(response?.body ?? '').content)
const countWords = (text: string): number => text.split(' ').length

/** The blocks of text that all earlier responses have, and that this one lacks. */
export function findAbsentBlocks({ visits }: CollectedPage, visit: Visit): readonly AbsentBlock[] {
  if (typeof visit.response?.body !== 'string') return []
  const [earlier, present] = [visits.map(blocksOf), blocksOf(visit)]
  const added = [...earlier.reduce((rest, blocks) => rest.difference(blocks), present)]
  const absent = [...earlier.reduce((common, blocks) => common.intersection(blocks)).difference(present)]
  return absent
    .filter((text) => !circumstance.test(text))
    .map((text) => ({ text, isReplaced: added.some((other) => countWords(other) === countWords(text)) }))
}

/** Describes one of the blocks that the page lacked before the latest move, and that it now has in every response. */
export async function findReturnedText(
  page: CollectedPage,
  absent: Readonly<{ before: readonly AbsentBlock[]; now: readonly AbsentBlock[] }>,
  { browse, redact }: Readonly<{ browse: Browse; redact: Redact }>,
): Promise<PageReading['lackedText']> {
  let returned = absent.before.filter(({ text }) => absent.now.every((block) => block.text !== text))
  for (let count = 0; count < confirmations && returned.length > 0; count += 1) {
    const present = blocksOf(await browse(page.address, { login: 'current' }))
    returned = returned.filter(({ text }) => present.has(text))
  }
  const block = returned.find(({ isReplaced }) => !isReplaced) ?? returned[0]
  if (block === undefined) return undefined
  return { quote: shorten(withoutVariableText(redact(block.text)), maxQuoteLength), wasReplaced: block.isReplaced }
}
