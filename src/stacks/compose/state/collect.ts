// Collects the pages, images and downloads that the workload's user reaches.
import type { BrowsedResponse } from '#schema/load/browse.ts'
import type { WrittenKey } from '#schema/load/driver.ts'
import { selectElements } from '#util/html.ts'
import { newKey } from '#util/keys.ts'
import { parseJson } from '#util/parse-json.ts'
import { isSafeToGet, linksIn, loopback, ownReferencesIn, pathOf, resolveLinks, shapeOf } from '../search/links.ts'
import type { Address, Browse, Visit } from './browser.ts'

export interface CollectedPage {
  readonly address: Address
  /** The responses from before other containers took over, all of which were successful. */
  readonly visits: readonly Visit[]
}

export interface Site {
  readonly browse: Browse
  /** The number of known pages that may be requested at once. */
  readonly concurrency: number
  /** The names of the workload's requests. */
  readonly requests: readonly string[]
  readonly ignored: readonly RegExp[]
}

export interface Budget {
  readonly pages: number
  readonly withinMs: number
}

const maxPerShape = 3
const repeatedPageCost = 20
const maxPathLength = 1000
const tooManyRequests = 429
/**
 * Matches the paths that hold no state: code, which comes with the image, and pages that describe the servers or call
 * third parties.
 */
const statelessPath =
  /\.(css|m?js|map|woff2?|ttf|eot)(\?|$)|(?<![a-z])(health\w*|(ready|live)z?|status|metrics|monitor\w*|debug|swagger|refresh|sync|authorize|oauth\d?)(?![a-z])/i
/** Matches a link that performs an action, belongs to one session, or expires. */
const signedLink = /[?&][^=&]*(nonce|token|[cx]srf|sesskey|signature|expires)[^=&]*=|[?&](sig|hmac)=/i
const filePath = /\.(?!php|html?|aspx?|jsp)[a-z\d]{2,5}(\?|$)|avatar|attachment|download|upload|media|\/raw\//i

export const isSuccessful = ({ response, isAccepted }: Visit, { path }: Address): boolean =>
  response !== undefined && (path === undefined ? isAccepted : response.status < 300)

/**
 * The parent paths of a URL. An API often serves a collection at the path of its write, and the collection's owner
 * further up.
 */
function parentsOf({ url }: BrowsedResponse): readonly string[] {
  const segments = new URL(url).pathname.split('/')
  return segments.map((_, index) => segments.slice(0, index + 1).join('/') || '/')
}

const idOf = ({ path }: Address): number => Number(/\/(\d+)\b(?!.*\/\d)/.exec(path!)?.[1] ?? 0)

/** The paths that are still to be visited. Those in the least visited part of the site come first. */
class Frontier {
  readonly #ignored: readonly RegExp[]
  readonly #seen: Set<string>
  readonly #ownHosts = new Set<string>()
  readonly #queue: Address[] = []
  readonly #visits = new Map<string, number>()

  constructor(ignored: readonly RegExp[], known: readonly CollectedPage[]) {
    this.#ignored = ignored
    this.#seen = new Set(known.flatMap(({ address }) => address.path ?? []))
  }

  add(from: Address, paths: readonly string[], place: 'first' | 'last'): void {
    const isWanted = (path: string): boolean =>
      path.length <= maxPathLength &&
      isSafeToGet(path) &&
      ![statelessPath, signedLink, ...this.#ignored].some((pattern) => pattern.test(path))
    const added = [...new Set(paths).difference(this.#seen)].filter(isWanted)
    for (const path of added) this.#seen.add(path)
    this.#queue.splice(place === 'first' ? 0 : Infinity, 0, ...added.map((path) => ({ ...from, path })))
  }

  /**
   * Adds a response's links. Images and the URLs of an API may name any host, because they often have the app's public
   * one.
   */
  addLinks(from: Address, { url, body, location }: BrowsedResponse, place: 'first' | 'last'): void {
    const text = body ?? ''
    const redirects = resolveLinks(location === undefined ? [] : [location], url)
    for (const { host } of [new URL(url), ...redirects, ...resolveLinks(ownReferencesIn(text), url)])
      this.#ownHosts.add(host)
    const isJson = parseJson(text) !== null
    const media = isJson ? [] : selectElements(':is(img, source, video, audio, embed)[src]', text)
    const sources = media.map(({ attribs }) => attribs['src']!)
    const links = resolveLinks(linksIn(text), url).filter(
      ({ host, hostname }) => isJson || this.#ownHosts.has(host) || loopback.test(hostname),
    )
    this.add(from, [...redirects, ...resolveLinks(sources, url), ...links].map(pathOf), place)
  }

  next(): Address | undefined {
    const open = this.#queue.filter(({ path }) => this.#count(shapeOf(path!)) < maxPerShape)
    const costs = open.map(({ path }) => this.#costOf(path!))
    const cheapest = open[costs.indexOf(Math.min(...costs))]
    if (cheapest === undefined) return undefined
    // Of similar paths, take the one with the lowest ID. The oldest item comes from `setup` and may have attached
    // files, whereas a list shows the workload's own writes first.
    const alike = open.filter(({ path }) => shapeOf(path!) === shapeOf(cheapest.path!))
    const address = alike.toSorted((left, right) => idOf(left) - idOf(right))[0]!
    this.#queue.splice(this.#queue.indexOf(address), 1)
    for (const group of Frontier.#groupsOf(address.path!)) this.#visits.set(group, this.#count(group) + 1)
    return address
  }

  /** Ranks a path. A file comes before a page, and the same page with other parameters rarely needs other data. */
  #costOf(path: string): number {
    const [, samePage = 0, ...sections] = Frontier.#groupsOf(path).map((group) => this.#count(group))
    return sections.reduce((sum, count) => sum + count, repeatedPageCost * samePage - Number(filePath.test(path)))
  }

  #count(group: string): number {
    return this.#visits.get(group) ?? 0
  }

  /** Files are counted apart from pages, so that a large section of the site does not hide its downloads. */
  static #groupsOf(path: string): readonly string[] {
    const [pathname = ''] = path.split('?')
    const kind = filePath.test(path) ? 'file' : 'page'
    const segments = pathname.split('/')
    const sections = [2, 3].map((depth) => `${kind} ${depth} ${segments.slice(0, depth).join('/')}`)
    return [shapeOf(path), `path ${pathname}`, ...sections]
  }
}

/** Sends the first request of the workload, with a new login if it needs one. A write gets a key of its own. */
export async function sendFirstRequest({ browse, requests }: Site): Promise<Visit & { readonly written: WrittenKey }> {
  async function attempt(login: 'current' | 'new') {
    const key = newKey()
    const visit = await browse({ request: requests[0]!, written: { key, id: null } }, { login })
    return { ...visit, written: { key, id: visit.id } }
  }
  const first = await attempt('current')
  return first.isAccepted || !first.hasLogin ? first : attempt('new')
}

/** Writes once, and then visits the workload's other requests and all that their responses lead to. */
export async function collectPages(
  site: Site,
  known: readonly CollectedPage[],
  budget: Budget,
): Promise<Readonly<{ pages: readonly CollectedPage[]; isCutShort: boolean }>> {
  const { browse, requests } = site
  const frontier = new Frontier(site.ignored, known)
  const pages: CollectedPage[] = []
  const { written, responses } = await sendFirstRequest(site)
  const first = { request: requests[0]!, written }
  for (const response of responses) frontier.addLinks(first, response, 'last')
  frontier.add(first, ['/', ...responses.flatMap(parentsOf)], 'last')

  const named = requests.filter((name) => name !== 'write').map((request): Address => ({ request, written }))
  const deadlineMs = performance.now() + budget.withinMs
  for (let tried = 0; tried < 2 * budget.pages && pages.length < budget.pages; tried += 1) {
    const address = named.shift() ?? frontier.next()
    if (address === undefined) break
    if (address.path !== undefined && performance.now() > deadlineMs) return { pages, isCutShort: true }
    const visit = await browse(address, { login: 'current' })
    // Stop at the app's rate limit, because further requests would use up the quota that the load needs.
    if (visit.response?.status === tooManyRequests) return { pages, isCutShort: true }
    if (!isSuccessful(visit, address)) continue
    const isOfWorkload = address.path === undefined
    for (const response of visit.responses) frontier.addLinks(address, response, isOfWorkload ? 'first' : 'last')
    if (isOfWorkload) frontier.add(address, parentsOf(visit.response!), 'last')
    // A single-page app answers every path with the same document.
    const { body } = visit.response!
    if (isOfWorkload || body === null || pages.every(({ visits }) => visits[0]!.response!.body !== body))
      pages.push({ address, visits: [visit] })
  }
  return { pages, isCutShort: false }
}
