// The one comparison of a response with the healthy responses of the same page. It knows no words: text that every
// healthy response has is stable, and stable text that is gone is a symptom, unless a control explains it.
import { keyMark, maxBlocks, type PageFacts, withoutDigests, valueMark } from '#schema/load/page.ts'
import { truncate } from '#schema/names.ts'
import { mostTelling } from '#util/page-text.ts'
import { policy } from '../../policy.ts'

export interface Symptom {
  /** `value` is a number that differed in one region only. */
  readonly kind: 'no-answer' | 'login' | 'status' | 'rejected' | 'file' | 'text' | 'value'
  /** False if the page may also be meant to change in this way. */
  readonly isCertain: boolean
  /** The stable blocks that are gone, and the blocks that no healthy response has. */
  readonly gone: readonly string[]
  readonly added: readonly string[]
}

export interface PageDifference {
  /** Null if the page works. */
  readonly symptom: Symptom | null
  /** All stable blocks that the response lacks, including those that a control explains. */
  readonly absent: readonly string[]
  readonly added: readonly string[]
}

/** Too Many Requests and Gateway Timeout result from a busy app, and say nothing about its data. */
const busyStatuses = new Set([429, 504])
const maxQuoteLength = 80

const lengthOf = (texts: readonly string[]): number => texts.join('').length
export const templatesOf = ({ blocks = [] }: PageFacts): readonly string[] => blocks.map(withoutDigests)
const countKeys = (blocks: readonly string[]): number => blocks.filter((block) => block.includes(keyMark)).length

export const quotationOf = (blocks: readonly string[]): string =>
  truncate(mostTelling(blocks).replaceAll(/#\d*(?: #\d*)*/g, '…'), maxQuoteLength)

/** The blocks that all responses have. The second half of the limit is left for text that new rows push down. */
export function commonTo(responses: readonly (readonly string[])[]): readonly string[] {
  const sets = responses.map((blocks) => new Set(blocks.slice(0, maxBlocks / 2)))
  return [...sets.reduce((common, blocks) => common.intersection(blocks))]
}

function findFailure(first: PageFacts, { status, asksForPassword, isRejected }: PageFacts): Symptom['kind'] | null {
  if (status === null || busyStatuses.has(status)) return 'no-answer'
  if (asksForPassword && !first.asksForPassword) return 'login'
  // A request of the workload may expect a redirect or an error status.
  if (Math.floor(status / 100) > Math.floor(first.status! / 100)) return 'status'
  return isRejected ? 'rejected' : null
}

function compareFile(healthy: readonly PageFacts[], { length = 0 }: PageFacts): Symptom | null {
  const lengths = healthy.map((page) => page.length ?? 0)
  const shortest = Math.min(...lengths)
  const isCertain = Math.abs(length - shortest) > policy.maxFileSizeChangeRatio * shortest
  // A file whose size varies without a fault, such as an export of all rows, can only be too small.
  const isOther = shortest === Math.max(...lengths) ? length !== shortest : isCertain && length < shortest
  return isOther ? { kind: 'file', isCertain, gone: [], added: [] } : null
}

/**
 * The blocks that the load's new rows can have displaced. These are the blocks after the start of a list that now shows
 * more keys, and those that moved between the healthy responses, unless the page has shrunk.
 */
function findDisplaceable(healthy: readonly (readonly string[])[], now: readonly string[]): readonly string[] {
  const [first, last] = [healthy[0]!, healthy.at(-1)!]
  if (countKeys(now) > Math.min(...healthy.map(countKeys))) {
    const listStart = now.findIndex((block) => block.includes(keyMark))
    const lastAbove = now.slice(0, listStart).findLast((block) => last.includes(block))
    return last.slice(last.findIndex((block) => block === lastAbove) + 1)
  }
  if (now.length < Math.min(first.length, last.length)) return []
  return last.filter((block, index) => first[index] !== block)
}

/**
 * Whether two texts differ in one short part only, as do `Saved just now` and `Saved 2 minutes ago`. They must share
 * some text, or any short error with a code would qualify.
 */
function differInLabel(left: string, right: string): boolean {
  const shorter = Math.min(left.length, right.length)
  let start = 0
  while (start < shorter && left[start] === right[start]) start += 1
  let end = 0
  while (start + end < shorter && left.at(-1 - end) === right.at(-1 - end)) end += 1
  const shared = left.slice(0, start) + left.slice(left.length - end)
  return /\p{L}.|.\p{L}/u.test(shared) && Math.max(left.length, right.length) - shared.length <= policy.maxLabelLength
}

/** Finds the block that has taken the place of another with only a new number and its unit, such as an age. */
function findRecount(block: string, earlier: readonly string[], now: readonly string[], changed: readonly string[]) {
  const place = earlier.indexOf(block)
  const isInPlace = (index: number): boolean =>
    index === place || now[index - 1] === earlier[place - 1] || now[index + 1] === earlier[place + 1]
  return now.find(
    (other, index) =>
      isInPlace(index) && other.includes(valueMark) && changed.includes(other) && differInLabel(block, other),
  )
}

function compareText(healthy: readonly PageFacts[], page: PageFacts): PageDifference {
  const [earlier, now] = [healthy.map(templatesOf), templatesOf(page)]
  const known = new Set(healthy.flatMap(({ blocks }) => blocks))
  const changed = (page.blocks ?? []).filter((block) => !known.has(block)).map(withoutDigests)
  const stable = commonTo(earlier)
  const absent = [...new Set(stable).difference(new Set(now))]
  const recounts = absent.map((block) => findRecount(block, earlier.at(-1)!, now, changed))
  const lost = absent.filter((_, index) => recounts[index] === undefined)
  const added = [...new Set(now).difference(new Set([...earlier.flat(), ...recounts]))]
  const headings = commonTo(healthy.map(({ headings: texts = [] }) => texts.map(withoutDigests)))
  const hasLostHeadings = headings.length > 0 && headings.every((heading) => lost.includes(heading))
  const isOtherPage = hasLostHeadings || (page.isRedirected === true && !healthy[0]!.isRedirected)
  const displaceable = isOtherPage ? [] : findDisplaceable(earlier, now)
  const gone = lost.filter((block) => !displaceable.includes(block))
  if (gone.length === 0) return { symptom: null, absent, added }
  const content = stable.filter((block) => !headings.includes(block))
  const kept = content.filter((block) => !gone.includes(block))
  const hasLostContent = lengthOf(kept) < policy.keptTextRatio * lengthOf(content)
  const hasLostKeys = countKeys(gone) > 0 && countKeys(now) === 0
  const isCertain = isOtherPage || hasLostKeys || hasLostContent
  return { symptom: { kind: 'text', isCertain, gone, added }, absent, added }
}

/** @param healthy at least one response, in chronological order */
export function comparePage(healthy: readonly PageFacts[], page: PageFacts): PageDifference {
  const first = healthy[0]!
  const none = { absent: [], added: [] }
  const kind = findFailure(first, page)
  if (kind !== null) return { ...none, symptom: { kind, isCertain: kind !== 'no-answer', gone: [], added: [] } }
  // The load's writes can make a list too long to read.
  if (page.isOversized && !first.isOversized) return { ...none, symptom: null }
  if (healthy.some(({ blocks }) => blocks === undefined)) return { ...none, symptom: compareFile(healthy, page) }
  return compareText(healthy, page)
}

/**
 * Whether a page worked during the crawl, and is certainly broken after it. A page with random content is not, because
 * its later responses also differ from each other.
 */
export function isSpoiled(responses: readonly PageFacts[]): boolean {
  const [second, third] = responses.slice(1).map((later, index) => comparePage([responses[index]!], later).symptom)
  const certain = [second, third].flatMap((symptom) => (symptom?.isCertain ? symptom.kind : []))
  const isRandom = third?.kind === 'text'
  return certain.some((kind) => kind !== 'file' && !(kind === 'text' && isRandom))
}
