// Requests the collected pages again after a move. The judge's comparison decides only which of them to try again.
import { comparePage } from '#judge/measure/pages/compare.ts'
import type { PageFacts } from '#schema/load/page.ts'
import { type Credentials, type Site, visitAll } from './browser.ts'
import type { CollectedPage } from './collect.ts'

export interface RevisitedPage extends CollectedPage {
  after: PageFacts
  withOldLogin?: PageFacts
}

/** The app may still be opening its connections, so a broken page is requested again after this time. */
const retryAfterMs = 1000
/** A pass ends after this many requests without a response, because each takes a whole timeout. */
const maxUnanswered = 3
/** The number of pages that are requested again to find out whether the session from before the takeover was lost. */
const maxLoginChecks = 5

const isBroken = ({ before, after }: RevisitedPage): boolean => comparePage(before, after).symptom !== null
const lacksText = ({ before, after }: RevisitedPage): boolean => comparePage(before, after).absent.length > 0

/** Tries the old login, and a new one for the pages that do not work with it or lack some text. */
export async function revisitPages(
  pages: readonly CollectedPage[],
  site: Site,
  sleep: (ms: number) => Promise<void>,
): Promise<Readonly<{ revisited: readonly RevisitedPage[]; hasLogin: boolean; loginError: string | undefined }>> {
  let hasLogin = false
  let loginError: string | undefined
  const visitedMs = new Map<RevisitedPage, number>()

  async function visitEach(wanted: RevisitedPage[], login: Credentials['login'], field: 'after' | 'withOldLogin') {
    let unanswered = 0
    for await (const [page, visit] of visitAll(wanted, site, login)) {
      hasLogin = visit.hasLogin
      if (login !== 'old') loginError = visit.loginError && site.redact(visit.loginError)
      if (visit.loginError !== undefined) break
      page[field] = visit.facts
      if (visit.response === undefined) unanswered += 1
      else visitedMs.set(page, performance.now())
      if (unanswered === maxUnanswered) break
    }
  }

  const revisited = pages.map((page): RevisitedPage => ({ ...page, after: { status: null } }))
  await visitEach(revisited, 'old', 'after')
  const suspects = revisited.filter(isBroken)
  // A public page shows less to a visitor who is logged out.
  const doubtful = revisited.filter((page) => isBroken(page) || lacksText(page))
  const patienceEndMs = performance.now() + 2 * retryAfterMs
  if (doubtful.length > 0) await sleep(retryAfterMs)
  await visitEach(doubtful, 'new', 'after')
  // If no page has recovered, those that were requested late enough have had their time.
  const isRecovering = suspects.some((page) => !isBroken(page))
  const hasty = doubtful.filter(
    (page) => isBroken(page) && (isRecovering || (visitedMs.get(page) ?? 0) < patienceEndMs),
  )
  if (hasty.length > 0) await sleep(retryAfterMs)
  await visitEach(hasty, loginError === undefined ? 'current' : 'new', 'after')
  // Retry the recovered pages with the old login, because they may have recovered with time and not through the new
  // one.
  const repaired = hasLogin ? suspects.filter((suspect) => !isBroken(suspect)).slice(0, maxLoginChecks) : []
  await visitEach(repaired, 'old', 'withOldLogin')
  return { revisited, hasLogin, loginError }
}
