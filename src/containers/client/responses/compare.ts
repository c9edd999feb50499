// Compares a request's healthy responses with those after a fault, and derives a condition that separates them. Pure.
import type { LearnedCondition, ResponseChange } from '#schema/load/responses.ts'
import { allTextsOf, countErrorTerms, isError, lengthOf, newErrorsIn, phrasesOf } from '#util/page-phrases.ts'
import { type PageText, readPage, shorten } from '#util/page-text.ts'
import type { Redact } from '#util/secrets.ts'

/** A response that counted as a success. */
export interface Sample {
  readonly status: number
  readonly body: string
}

export interface Comparison<Own extends Sample> {
  /** Which request of the workload is compared. `named` stands for any request other than `write` and `read`. */
  readonly role: 'write' | 'read' | 'named'
  /**
   * The first response that the client ever accepted. The app may have had less data at that time, as in a new world.
   */
  readonly initial: Sample
  readonly healthy: readonly Sample[]
  /** The responses from the first fault on, in chronological order. */
  readonly later: readonly Own[]
  /** Whether the store has the keys of all the given samples. Undefined if that cannot be determined. */
  readonly areStored: (samples: readonly Own[]) => Promise<boolean | undefined>
  readonly redact: Redact
}

type Difference = Pick<ResponseChange, 'status' | 'text' | 'missing' | 'condition'> & { readonly isErrorPage: boolean }

/**
 * Thresholds for the fraction of the healthy responses' common text that a response still contains. Below them, its
 * content counts as gone, as gone if it also has an error message, or as degraded.
 */
const keptRatios = { gone: 0.1, goneWithError: 0.2, degraded: 0.8 }
/**
 * In characters. Changes to a shorter body are ignored, because it may be a mere label, such as `cached` or `fresh`.
 */
const minBodyLength = 80
/**
 * A response counts as degraded if it is shorter than this fraction of the shortest healthy one. For content that
 * always varies, there is no common text to compare, so only the length shows a change.
 */
const shrunkRatio = 0.25
const maxParsedHealthy = 4
const maxMessageLength = 100

const successTerms =
  /success|\b(saved|thanks?|accepted|queued|received)\b|\b(been|was) (created|added|stored|sent|placed|posted|published)/i
const successFlag = /^"?(ok|created|done|stored)"?$/i
const negation = /\b(not|no|never|unsuccessful\w*)\b|n't/i
/**
 * Matches a "not found" response. Such a response must never be classified as an error page, because that would hide
 * the loss of the key.
 */
const absenceTerms = /not (be )?f(ou|i)nd|n't (be )?f(ou|i)nd|no such|(not|n't) exist|no longer/i
const isSentence = (text: string): boolean => text.includes(' ')

function acknowledges(text: string, { isMarkup }: PageText): boolean {
  if (isError(text) || negation.test(text)) return false
  return successTerms.test(text) || (!isMarkup && successFlag.test(text))
}

/** Quotes as many of the first texts as fit. */
function quote(texts: readonly string[], redact: Redact): string {
  const chosen = (texts.some(isSentence) ? texts.filter(isSentence) : texts).map(redact)
  const fitting = chosen.filter((_, index) => index === 0 || lengthOf(chosen.slice(0, index + 1)) <= maxMessageLength)
  return shorten(fitting.join(' | '), maxMessageLength)
}

/** The message of a rejected 2xx response, which may be hidden in a script or among healthy content. Empty if none. */
export function findErrorMessage(body: string, healthyBody: string, redact: Redact): string {
  return quote(newErrorsIn(readPage(body), [readPage(healthyBody)]), redact)
}

/** The phrases that every healthy response has. */
class Baseline {
  readonly pages: readonly PageText[]
  readonly headings: readonly string[]
  readonly titles: readonly string[]
  /** The phrases without headings and titles. */
  readonly content: readonly string[]
  readonly acknowledgments: readonly string[]
  readonly minLength: number

  constructor(healthy: readonly Sample[]) {
    this.minLength = Math.min(...healthy.map(({ body }) => body.length))
    const stride = Math.ceil(healthy.length / maxParsedHealthy)
    this.pages = healthy.filter((_, index) => index % stride === 0).map(({ body }) => readPage(body))
    const common = (select: (page: PageText) => readonly string[]): readonly string[] => {
      const [first = [], ...others] = this.pages.map((page) => phrasesOf(select(page)))
      const sets = others.map((phrases) => new Set(phrases))
      return first.filter((phrase) => sets.every((set) => set.has(phrase)))
    }
    this.headings = common(({ headings }) => headings)
    this.titles = common(({ titles }) => titles)
    this.content = common(({ content }) => content).filter((text) => ![...this.titles, ...this.headings].includes(text))
    this.acknowledgments = common((page) => allTextsOf(page).filter((text) => acknowledges(text, page)))
  }
}

/** A group of similar responses, and how they differ from the healthy ones. */
interface Variant<Own extends Sample> {
  readonly samples: readonly Own[]
  readonly page: PageText
  readonly errors: readonly string[]
  readonly lost: readonly string[]
  readonly isGone: boolean
  readonly isDegraded: boolean
}

function assess<Own extends Sample>(samples: readonly Own[], usual: Baseline, hasPassed: boolean): Variant<Own> {
  const page = readPage(samples[0]!.body)
  const text = allTextsOf(page).join('\n')
  const isKept = (phrase: string): boolean => text.includes(phrase)
  const areAllLost = (phrases: readonly string[]): boolean => phrases.length > 0 && !phrases.some(isKept)
  const { headings, titles, content } = usual
  const errors = newErrorsIn(page, usual.pages)
  const kept = content.filter(isKept)
  const keptRatio = content.length === 0 ? 1 : lengthOf(kept) / lengthOf(content)
  const lost = [...headings, ...titles, ...content].filter((phrase) => !isKept(phrase))
  const variant = { samples, page, errors, lost }

  if (errors.length > 0) {
    // A healthy response such as an empty list has little content to lose. So a non-HTML response also counts as gone
    // if the app labels it `error`, and its error messages are longer than the healthy sentences that remain.
    const isMostlyError =
      !page.isMarkup &&
      errors.some((error) => /^error$/i.test(error)) &&
      lengthOf(errors.filter(isSentence)) > lengthOf(kept.filter(isSentence)) &&
      lost.length > 0
    const isGone = areAllLost(headings.length > 0 ? headings : titles) || keptRatio < keptRatios.goneWithError
    return { ...variant, isGone: isGone || isMostlyError, isDegraded: true }
  }
  // Without an error message, a change counts only if it was temporary (`hasPassed`) or the page is a different one. A
  // lasting change may be normal, because new writes displace the old entries of a list.
  const isOtherPage = areAllLost([...headings, ...titles])
  const isTelling = usual.minLength >= minBodyLength && (hasPassed || isOtherPage)
  const isBlank = samples[0]!.body.trim() === '' && lost.length > 0
  const hasNoContent = content.length === 0 ? isOtherPage : keptRatio < keptRatios.gone
  const isGone = isBlank || (isTelling && hasNoContent && (isOtherPage || !page.isMarkup))
  const hasShrunk = samples[0]!.body.length < shrunkRatio * usual.minLength
  return { ...variant, isGone, isDegraded: isTelling && (keptRatio < keptRatios.degraded || hasShrunk) }
}

/** Groups the responses by status, approximate length and number of error terms, and parses only one of each group. */
function variantsOf<Own extends Sample>(later: readonly Own[], usual: Baseline): readonly Variant<Own>[] {
  const groups = Map.groupBy(later, ({ status, body }) =>
    [status, Math.round(10 * Math.log(body.length + 1)), countErrorTerms(body)].join(),
  )
  const last = assess(later.slice(-1), usual, false)
  return [...groups.values()].map((samples) => assess(samples, usual, last.lost.length === 0))
}

async function isErrorPage<Own extends Sample>(
  { samples, page, errors, isGone }: Variant<Own>,
  usual: Baseline,
  { role, areStored }: Comparison<Own>,
): Promise<boolean> {
  if (role === 'named') return isGone
  if (role === 'read') {
    const mayMeanAbsent = page.content.some((text) => absenceTerms.test(text))
    return isGone && errors.length > 0 && !mayMeanAbsent && (await areStored(samples)) === true
  }
  // A response that acknowledges the write is never an error page. Counting it as a failure would hide the loss of a
  // write that the app promised to keep.
  if (samples[0]!.status !== 200 || allTextsOf(page).some((text) => acknowledges(text, page))) return false
  if (errors.length === 0) return isGone && usual.pages[0]!.isMarkup
  return isGone || (await areStored(samples)) === false
}

/**
 * Derives a `contains` or `lacks` condition that accepts the good responses and rejects the bad ones. For HTML, it
 * prefers to require text that indicates success, which also rejects errors that were not observed. For data such as
 * JSON, which varies more, it prefers to forbid the error message.
 */
function deriveCondition<Own extends Sample>(
  bad: readonly Variant<Own>[],
  good: readonly Sample[],
  usual: Baseline,
  { role, redact }: Comparison<Own>,
): LearnedCondition | undefined {
  const isSafe = (phrase: string): boolean => phrase.length <= maxMessageLength && redact(phrase) === phrase
  const rejected = bad.flatMap(({ samples }) => samples)
  const contains = (phrases: readonly string[]): LearnedCondition | undefined => {
    const found = phrases.find(
      (phrase) =>
        isSafe(phrase) &&
        good.every(({ body }) => body.includes(phrase)) &&
        rejected.every(({ body }) => !body.includes(phrase)),
    )
    // A read never gets a `contains` condition, because the valid response for an absent key may lack the text too.
    return found === undefined || role === 'read' ? undefined : { contains: found }
  }
  const messages = bad.map(({ errors, samples }) => {
    const phrases = phrasesOf(errors).filter(
      (phrase) =>
        isError(phrase) &&
        isSafe(phrase) &&
        samples[0]!.body.includes(phrase) &&
        good.every(({ body }) => !body.includes(phrase)),
    )
    return phrases.find(isSentence) ?? phrases[0]
  })
  const lacks = messages.every((message) => message !== undefined) ? { lacks: [...new Set(messages)] } : undefined
  const anchors = [...usual.titles, ...usual.headings]
  const preferred = role === 'write' ? [...usual.acknowledgments, ...anchors] : anchors
  const ofPage = usual.pages[0]!.isMarkup ? contains(preferred) : undefined
  return ofPage ?? lacks ?? contains([...anchors, ...usual.content])
}

/** Undefined if the responses have not changed notably. */
export async function compareResponses<Own extends Sample>(
  comparison: Comparison<Own>,
): Promise<Difference | undefined> {
  const { role, initial, healthy, later, redact } = comparison
  if (healthy.length === 0 || later.length === 0) return undefined
  const usual = new Baseline(healthy)
  const variants = variantsOf(later, usual).toSorted((left, right) => right.samples.length - left.samples.length)
  const errorPages: Variant<Own>[] = []
  // The initial response may itself be an error page, if the app answered before its database had started.
  const isInitialHealthy = initial.body.trim() !== '' && newErrorsIn(readPage(initial.body), usual.pages).length === 0
  const good = isInitialHealthy ? [initial, ...healthy] : healthy
  // A body that equals a healthy one is no error page. For example, an empty list is the right answer in a new world.
  const unusual = variants.filter(({ samples }) => good.every(({ body }) => body !== samples[0]!.body))
  for (const variant of unusual) if (await isErrorPage(variant, usual, comparison)) errorPages.push(variant)
  // Reads are never reported as degraded, because a different page may only mean that the key is absent.
  const degraded = role === 'read' ? [] : variants.filter(({ isGone, isDegraded }) => isGone || isDegraded)
  const bad = errorPages.length > 0 ? errorPages : degraded
  if (bad.length === 0) return undefined

  const others = variants.filter((variant) => !bad.includes(variant)).flatMap(({ samples }) => samples)
  const { samples, page, errors, lost } = bad[0]!
  // No condition is suggested for a write that is merely degraded, because rejecting its response could hide a lost
  // write.
  const hasCondition = errorPages.length > 0 || role === 'named'
  return {
    isErrorPage: errorPages.length > 0,
    status: samples[0]!.status,
    text: quote(errors.length > 0 || !bad[0]!.isGone ? errors : page.content, redact),
    missing: quote(lost.slice(0, 1), redact),
    condition: hasCondition ? deriveCondition(bad, [...good, ...others], usual, comparison) : undefined,
  }
}
