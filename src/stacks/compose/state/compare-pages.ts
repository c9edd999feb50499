// Requests the collected pages again, and measures how far they differ from their earlier responses.
import { findDefect } from '#stacks/plugin.ts'
import type { PageReading } from '#schema/record/app-state.ts'
import { asksForPassword } from '#util/html.ts'
import { anyKey, findKeys } from '#util/keys.ts'
import { isError, lengthOf, newErrorsIn, phrasesOf } from '#util/page-phrases.ts'
import { readPage, shorten } from '#util/page-text.ts'
import type { Redact } from '#util/secrets.ts'
import { shapeOf } from '../search/links.ts'
import type { Credentials, Visit } from './browser.ts'
import { type CollectedPage, isSuccessful, type Site } from './collect.ts'
import { type AbsentBlock, findAbsentBlocks } from './lacked-text.ts'

export interface RevisitedPage {
  readonly page: CollectedPage
  reading: PageReading
  absent: readonly AbsentBlock[]
  withOldLogin?: PageReading
}

const maxErrorLength = 100
/** The app may still be opening its connections, so a broken page is requested again after this time. */
const retryAfterMs = 1000
/** A pass ends after this many requests without a response, because each takes a whole timeout. */
const maxUnanswered = 3
/** The number of pages that are requested again to find out whether the session from before the takeover was lost. */
const maxLoginChecks = 5

const ratioOf = (part: number, whole: number): number => (whole === 0 ? 1 : Math.floor((100 * part) / whole) / 100)
const placeOf = ({ response }: Visit): string => shapeOf(new URL(response!.url).pathname).replaceAll(/[\w-]{25,}/g, '')

const firstErrorSentence = (text: string): string => text.split(/\.(?: |$)/).find(isError) ?? text

function readingOf({ address, visits }: CollectedPage, visit: Visit, redact: Redact): PageReading {
  const { response } = visit
  if (response === undefined) return { status: null }
  const reading: PageReading = { status: response.status }
  const earlier = visits.map((earlierVisit) => earlierVisit.response!)
  const bodies = earlier.map(({ body }) => body ?? '')
  const body = response.body ?? ''
  if (address.path === undefined && !visit.isAccepted) reading.isRejected = true
  if (asksForPassword(body) && !bodies.some(asksForPassword)) reading.isLoginPage = true
  if (visits.every((earlierVisit) => placeOf(earlierVisit) !== placeOf(visit))) reading.isElsewhere = true
  // Skip the comparison if the page now exceeds the size limit, because the load's writes have made its list grow.
  if (response.isOversized && !earlier[0]!.isOversized) return reading
  if (earlier.some((earlierVisit) => earlierVisit.body === null))
    return { ...reading, sizeRatio: ratioOf(response.length, Math.min(...earlier.map(({ length }) => length))) }

  const [page, healthy] = [readPage(body), bodies.map(readPage)]
  const [first = [], ...others] = healthy.map(({ content }) => phrasesOf(content))
  const stable = first.filter((phrase) => others.every((phrases) => phrases.includes(phrase)))
  const text = page.content.join('\n')
  reading.keptRatio = ratioOf(lengthOf(stable.filter((phrase) => text.includes(phrase))), lengthOf(stable))
  reading.sizeRatio = ratioOf(lengthOf(page.content), Math.min(...healthy.map(({ content }) => lengthOf(content))))
  if (!findKeys(body, anyKey).isSubsetOf(findKeys(bodies.join('\n'), anyKey))) reading.hasNewRows = true
  const { key } = address.written
  const isRead = address.request === 'read' && address.path === undefined
  if (isRead && !reading.hasNewRows && bodies.every((earlierBody) => earlierBody.includes(key)) && !body.includes(key))
    reading.isRejected = true
  // The text of any other response may be that of a download, and is not searched for errors.
  const [error] = page.isMarkup || page.headings.length > 0 ? newErrorsIn(page, healthy) : []
  if (error !== undefined) reading.error = shorten(redact(firstErrorSentence(error)), maxErrorLength)
  return reading
}

type Browser = Pick<Site, 'browse' | 'concurrency'>

/** Yields the visits in the order of the pages. The first page is requested alone, because it may have to log in. */
async function* visitAll(
  pages: readonly CollectedPage[],
  { browse, concurrency }: Browser,
  firstLogin: Credentials['login'],
): AsyncGenerator<readonly [CollectedPage, Visit]> {
  const waiting = [...pages]
  let login = firstLogin
  for (let count = 1; waiting.length > 0; count = concurrency) {
    const credentials = { login }
    const batch = waiting.splice(0, count)
    yield* await Promise.all(batch.map(async (page) => [page, await browse(page.address, credentials)] as const))
    if (login === 'new') login = 'current'
  }
}

/** Visits each page a second time, and drops those that change even without a fault. */
export async function keepStablePages(pages: readonly CollectedPage[], browser: Browser): Promise<CollectedPage[]> {
  const stable: CollectedPage[] = []
  for await (const [page, visit] of visitAll(pages, browser, 'current')) {
    if (isSuccessful(visit, page.address) && findDefect(readingOf(page, visit, String)) === null)
      stable.push({ ...page, visits: [...page.visits, visit] })
  }
  return stable
}

const isBroken = ({ reading }: RevisitedPage): boolean => findDefect(reading) !== null

/** Tries the old login, and a new one for the pages that do not work with it or lack some text. */
export async function revisitPages(
  pages: readonly CollectedPage[],
  { redact, sleep, ...browser }: Browser & Readonly<{ redact: Redact; sleep: (ms: number) => Promise<void> }>,
): Promise<Readonly<{ revisited: readonly RevisitedPage[]; hasLogin: boolean; loginError: string | undefined }>> {
  let hasLogin = false
  let loginError: string | undefined

  async function visitEach(wanted: readonly CollectedPage[], login: Credentials['login']) {
    const readings = new Map<CollectedPage, Pick<RevisitedPage, 'reading' | 'absent'>>()
    let unanswered = 0
    for await (const [page, visit] of visitAll(wanted, browser, login)) {
      hasLogin = visit.hasLogin
      if (login !== 'old') loginError = visit.loginError && redact(visit.loginError)
      if (visit.loginError !== undefined) break
      readings.set(page, { reading: readingOf(page, visit, redact), absent: findAbsentBlocks(page, visit) })
      if (visit.response === undefined) unanswered += 1
      if (unanswered === maxUnanswered) break
    }
    return readings
  }

  const first = await visitEach(pages, 'old')
  const revisited = pages.map((page): RevisitedPage => ({
    page,
    reading: { status: null },
    absent: [],
    ...first.get(page),
  }))
  const suspects = revisited.filter(isBroken)
  const pagesOf = (some: readonly RevisitedPage[]) => some.map(({ page }) => page)
  for (const login of ['new', 'current'] as const) {
    // A public page shows less to a visitor who is logged out.
    const wanted = revisited.filter((visit) => isBroken(visit) || (login === 'new' && visit.absent.length > 0))
    if (wanted.length === 0) break
    await sleep(retryAfterMs)
    const readings = await visitEach(pagesOf(wanted), loginError === undefined ? login : 'new')
    for (const comparison of wanted) Object.assign(comparison, readings.get(comparison.page))
  }
  // Retry the recovered pages with the old login, because they may have recovered with time and not through the new
  // one.
  const repaired = hasLogin ? suspects.filter((suspect) => !isBroken(suspect)).slice(0, maxLoginChecks) : []
  const readings = await visitEach(pagesOf(repaired), 'old')
  for (const comparison of repaired)
    if (readings.has(comparison.page)) comparison.withOldLogin = readings.get(comparison.page)!.reading
  return { revisited, hasLogin, loginError }
}
