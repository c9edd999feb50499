// Collects the workload's stated pages, or else crawls for those that its user reaches. A link may act on a GET request,
// so a page counts only if it still works after all others, and the record lists whatever a crawl has made vanish.
import { isSpoiled } from '#judge/measure/pages/compare.ts'
import type { BrowsedResponse } from '#schema/load/browse.ts'
import type { WrittenKey } from '#schema/load/driver.ts'
import type { DroppedPage } from '#schema/record/app-state.ts'
import type { PageFacts } from '#schema/load/page.ts'
import { asksForPassword } from '#util/html.ts'
import { newKey } from '#util/keys.ts'
import { tooManyRequests } from '#schema/load/operation.ts'
import { Crawler } from '../search/crawler.ts'
import { hasWord, isFileLike, isSafeToGet, pathOf } from '../search/links.ts'
import { type Address, type DescribedVisit, nameOf, type Site, type Visit, visitAll, visitPage } from './browser.ts'
import { Visitors } from './visitors.ts'

export interface CollectedPage {
  readonly address: Address
  /** The URL at which its redirects end. */
  readonly url: string
  /** The responses from before other containers took over, all of which were successful. */
  readonly before: readonly PageFacts[]
}

/** The limits of a crawl. Stated pages have none. */
export interface Budget {
  readonly pages: number
  readonly withinMs: number
  /** If set, no link is followed even if the workload has no `pages`. */
  readonly onlyStated?: boolean | undefined
}

export interface Collection {
  readonly pages: readonly CollectedPage[]
  readonly dropped: readonly DroppedPage[]
  /** The names of the stated pages that did not work at first, and so are not compared. */
  readonly failed: readonly string[]
  /** The names of the stated or linked pages that had a server error at first. */
  readonly serverErrors: readonly string[]
  /** The paths that were requested. A later crawl skips them, so that it repeats no action. */
  readonly tried: readonly string[]
  readonly isCutShort: boolean
}

interface CrawledPage {
  readonly address: Address
  readonly visits: DescribedVisit[]
}

interface FirstVisits {
  readonly pages: readonly CrawledPage[]
  /** The addresses that have failed, or that are no pages of their own. */
  readonly others: readonly CrawledPage[]
  readonly isCutShort: boolean
}

const maxPerShape = 3
/** Matches a stated path that shows another page for each written item. */
const itemPlaceholder = /\{(key|id|update)\}/
const maxPathLength = 1000
const firstServerError = 500
const deniedStatuses = new Set([401, 403])
/** Matches the words of pages that describe the servers or call third parties. */
const statelessWord =
  /(?<![a-z])(health\w*|(ready|live)z?|status|metrics|monitor\w*|debug|swagger|refresh|sync|authorize|oauth\d?)(?![a-z])/
/** Matches a link that performs an action, belongs to one session, or expires. */
const signedLink = /[?&][^=&]*(nonce|token|[cx]srf|sesskey|signature|expires)[^=&]*=|[?&](sig|hmac)=/i

const isSuccessful = ({ response, isAccepted }: Visit, { path }: Address): boolean =>
  response !== undefined && (path === undefined ? isAccepted : response.status < 300)

/** A collection stops at the app's rate limit, because further requests would use up the quota that the load needs. */
const isRateLimited = ({ response }: Visit): boolean => response?.status === tooManyRequests

/**
 * The parent paths of a URL. An API often serves a collection at the path of its write, and the collection's owner
 * further up.
 */
function parentsOf({ url }: BrowsedResponse): readonly string[] {
  const segments = new URL(url).pathname.split('/')
  return segments.map((_, index) => segments.slice(0, index + 1).join('/') || '/')
}

/** Whether a link has led to another page, as an action does. A download may redirect to a URL that expires. */
function leadsElsewhere({ responses, response }: Visit): boolean {
  if (response === undefined || responses[0]!.location === undefined) return false
  const target = pathOf(new URL(response.url))
  return response.body !== null && !isFileLike(target) && !signedLink.test(target)
}

/** Logs in again if the page is denied, because an earlier link may have ended the session. */
async function ensureLogin(site: Site, address: Address, visit: DescribedVisit): Promise<DescribedVisit> {
  const { status = 0, body } = visit.response ?? {}
  const isDenied = deniedStatuses.has(status) || asksForPassword(body ?? '')
  return isDenied && visit.hasLogin ? visitPage(site, address, { login: 'new' }) : visit
}

/** Sends the first request of the workload, with a new login if it needs one. A write gets a key of its own. */
export async function sendFirstRequest({
  browse,
  requests,
}: Pick<Site, 'browse' | 'requests'>): Promise<Visit & { readonly written: WrittenKey }> {
  async function attempt(login: 'current' | 'new') {
    const key = newKey()
    const visit = await browse({ request: requests[0]!, written: { key, id: null } }, { login })
    return { ...visit, written: { key, id: visit.id } }
  }
  const first = await attempt('current')
  return first.isAccepted || !first.hasLogin ? first : attempt('new')
}

const isIgnored = ({ ignored }: Site, name: string): boolean => ignored.some((pattern) => pattern.test(name))

function otherRequestsOf(site: Site, written: WrittenKey): readonly Address[] {
  const requests = site.requests.filter((request) => request !== 'write' && !isIgnored(site, request))
  return requests.map((request) => ({ request, written }))
}

/** Writes once, and then visits the workload's other requests and the given paths. */
async function visitStated(site: Site, paths: readonly string[]): Promise<FirstVisits> {
  const { written } = await sendFirstRequest(site)
  const stated = paths.map((path) => ({ request: site.requests[0]!, written, path }))
  const pages: CrawledPage[] = []
  const others: CrawledPage[] = []
  const unvisited = [...otherRequestsOf(site, written), ...stated].map((address) => ({ address }))
  for await (const [{ address }, first] of visitAll(unvisited, site, 'current')) {
    const visit = await ensureLogin(site, address, first)
    if (isRateLimited(visit)) return { pages, others, isCutShort: true }
    const list = isSuccessful(visit, address) ? pages : others
    list.push({ address, visits: [visit] })
  }
  return { pages, others, isCutShort: false }
}

/** Writes once, and then visits the workload's other requests, and all that their responses lead to. */
async function crawl(site: Site, crawler: Crawler, budget: Budget): Promise<FirstVisits> {
  const { browse, requests } = site
  const pages: CrawledPage[] = []
  const others: CrawledPage[] = []
  /** For each path, the address of the response that first linked to it, whose origin and headers it takes. */
  const sources = new Map<string, Address>()
  function addLinks(source: Address, responses: readonly BrowsedResponse[], paths: readonly string[]): void {
    const links = [...responses.flatMap((response) => crawler.linksOf(response)), ...paths]
    for (const path of links) sources.set(path, sources.get(path) ?? source)
    crawler.add(links, source.path === undefined ? 'first' : 'last')
  }

  const { written, responses, hasLogin } = await sendFirstRequest(site)
  addLinks({ request: requests[0]!, written }, responses, ['/', ...responses.flatMap(parentsOf)])
  const unvisitedRequests = [...otherRequestsOf(site, written)]
  function* addresses(): Generator<Address> {
    while (unvisitedRequests.length > 0) yield unvisitedRequests.shift()!
    for (const path of crawler.paths()) {
      crawler.countVisit(path)
      yield { ...sources.get(path)!, path }
    }
  }

  // Any link may end a login, so a user who has one follows them one at a time.
  const visitors = new Visitors(hasLogin ? 1 : site.concurrency)
  async function* visitInWaves(): AsyncGenerator<readonly [Address, DescribedVisit]> {
    for (;;) {
      const room = Math.min(budget.pages - pages.length, 2 * budget.pages - pages.length - others.length)
      const wave = addresses().take(Math.min(visitors.count, room)).toArray()
      if (wave.length === 0) return
      yield* await visitors.sendWave(
        wave,
        async (address) => [address, await visitPage(site, address, { login: 'current' })] as const,
      )
    }
  }

  const deadlineMs = performance.now() + budget.withinMs
  for await (const [address, first] of visitInWaves()) {
    const isOfWorkload = address.path === undefined
    if (!isOfWorkload && performance.now() > deadlineMs) return { pages, others, isCutShort: true }
    const visit = await ensureLogin(site, address, first)
    if (isRateLimited(visit)) return { pages, others, isCutShort: true }
    const isDetour = !isOfWorkload && leadsElsewhere(visit)
    // The link may have been a logout. Its target is visited as a page of its own, so the link is never used again.
    if (isDetour) await browse(address, { login: 'new', keepsLogin: true })
    const hasSucceeded = isSuccessful(visit, address)
    if (hasSucceeded) addLinks(address, visit.responses, isOfWorkload ? parentsOf(visit.response!) : [])
    // A single-page app answers every path with the same document.
    const body = visit.response?.body
    const isRepeated = !isOfWorkload && body !== null && pages.some(({ visits }) => visits[0]!.response!.body === body)
    const list = hasSucceeded && !isDetour && !isRepeated ? pages : others
    list.push({ address, visits: [visit] })
  }
  return { pages, others, isCutShort: false }
}

/** Whether a page can be requested again, and may show the app's data. */
export const isComparable = (path: string): boolean =>
  path.length <= maxPathLength && isSafeToGet(path) && !hasWord(path, statelessWord) && !signedLink.test(path)

/** @param tried the paths that an earlier crawl has requested */
export async function collectPages(site: Site, tried: readonly string[], budget: Budget): Promise<Collection> {
  const isOpen = (path: string): boolean =>
    (!tried.includes(path) || itemPlaceholder.test(path)) && !isIgnored(site, path)
  const followsLinks = site.pages.length === 0 && !budget.onlyStated
  const isWanted = (path: string): boolean => isOpen(path) && isComparable(path)
  const crawler = new Crawler({ isWanted, maxPerShape, hosts: [] })
  const { pages, others, isCutShort } = await (followsLinks
    ? crawl(site, crawler, budget)
    : visitStated(site, site.pages.filter(isOpen)))

  // The second response shows what the crawl has changed, and the third what a write changes.
  for await (const [page, visit] of visitAll(pages, site, 'current')) page.visits.push(visit)
  await sendFirstRequest(site)
  for await (const [page, visit] of visitAll(pages, site, 'current')) page.visits.push(visit)

  const linksIn = (round: number): ReadonlySet<string> =>
    new Set(pages.flatMap(({ visits }) => visits[round]!.responses.flatMap((response) => crawler.linksOf(response))))
  // A later crawl runs under load, whose new rows displace links too.
  const unlinked = followsLinks && tried.length === 0 ? linksIn(0).difference(linksIn(1)) : new Set()
  const kept: CollectedPage[] = []
  const dropped: DroppedPage[] = []
  for (const page of [...pages, ...others.filter(({ address }) => unlinked.has(address.path))]) {
    const { address, visits } = page
    const responses = visits.map(({ facts }) => facts)
    const isKept =
      pages.includes(page) && visits.every((visit) => isSuccessful(visit, address)) && !isSpoiled(responses)
    if (isKept) kept.push({ address, url: visits[0]!.response!.url, before: responses })
    else dropped.push({ name: nameOf(address, site.redact), responses, isUnlinked: unlinked.has(address.path) })
  }
  const requested = [...pages, ...others].flatMap(({ address }) => address.path ?? [])
  const failed = followsLinks ? [] : others.map(({ address }) => nameOf(address, site.redact))
  const serverErrors = others
    .filter(({ visits }) => (visits[0]!.response?.status ?? 0) >= firstServerError)
    .map(({ address }) => nameOf(address, site.redact))
  return { pages: kept, dropped, failed, serverErrors, tried: [...tried, ...requested], isCutShort }
}
