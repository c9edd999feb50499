// Requests an app's pages through a load client, as the workload's user.
import { type BrowsedResponse, browseReply, type BrowseReply, type BrowseRequest } from '#schema/load/browse.ts'
import type { PageFacts } from '#schema/load/page.ts'
import type { Area } from '#schema/topology/sites.ts'
import { asksForPassword } from '#util/html.ts'
import { factsOfBody } from '#util/page-facts.ts'
import type { Redact } from '#util/secrets.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import type { ComposeWorld } from '../health.ts'
import { isSafeToGet, pathOf } from '../search/links.ts'
import { Visitors } from './visitors.ts'

/** One of the workload's requests, or a page of the same site. */
export type Address = Pick<BrowseRequest, 'request' | 'path' | 'written'>
export type Credentials = Pick<BrowseRequest, 'login' | 'keepsLogin'>

export interface Visit extends BrowseReply {
  /** The last of `responses`. */
  readonly response: BrowsedResponse | undefined
}

export interface DescribedVisit extends Visit {
  readonly facts: PageFacts
}

export type Browse = (address: Address, credentials: Credentials) => Promise<Visit>

export interface Site {
  readonly browse: Browse
  /** The most pages that may be requested at once. */
  readonly concurrency: number
  /** The names of the workload's requests. */
  readonly requests: readonly string[]
  /** The paths under the workload's `pages`. */
  readonly pages: readonly string[]
  readonly ignored: readonly RegExp[]
  readonly redact: Redact
}

const maxRedirects = 5
const minTimeoutMs = 5000

/**
 * Returns a browser that follows redirects within the app, whichever host they name. A redirect's target may expire, so
 * each visit starts again from the page's own address.
 */
export function browserOf(world: ComposeWorld, area: Area, loadTimeoutMs: number, signal: AbortSignal): Browse {
  const timeoutMs = Math.max(minTimeoutMs, loadTimeoutMs)
  function send(address: Address, credentials: Credentials): Promise<BrowseReply> {
    throwIfInterrupted(signal)
    const body: BrowseRequest = { ...address, ...credentials, timeoutMs }
    // A login may precede the request.
    const call = { method: 'POST', path: '/browse', body, reply: browseReply, timeoutMs: 3 * timeoutMs } as const
    return world.gateway.control(`client.${area}`, call)
  }
  return async (address, credentials) => {
    const reply = await send(address, credentials)
    const responses = [...reply.responses]
    const login = credentials.login === 'old' ? 'old' : 'current'
    for (let count = 0; address.path !== undefined && count < maxRedirects; count += 1) {
      const { status, location, url } = responses.at(-1) ?? {}
      const target = location === undefined || status! < 300 ? null : URL.parse(location, url)
      if (target === null || !isSafeToGet(pathOf(target))) break
      const next = await send({ ...address, path: pathOf(target) }, { login })
      if (next.responses.length === 0) return { ...next, response: undefined }
      responses.push(...next.responses)
    }
    return { ...reply, responses, response: responses.at(-1) }
  }
}

/** Reduces the response as soon as it arrives, while the app is still busy with the other pages of its wave. */
export async function visitPage(site: Site, address: Address, credentials: Credentials): Promise<DescribedVisit> {
  const visit = await site.browse(address, credentials)
  return { ...visit, facts: factsOf(address, visit, site.redact) }
}

/** Yields the visits in the order of the pages. The first page is requested alone, because it may have to log in. */
export async function* visitAll<Page extends { readonly address: Address }>(
  pages: readonly Page[],
  site: Site,
  firstLogin: Credentials['login'],
): AsyncGenerator<readonly [Page, DescribedVisit]> {
  const waiting = [...pages]
  const visitors = new Visitors(site.concurrency)
  let login = firstLogin
  while (waiting.length > 0) {
    const credentials = { login }
    const wave = waiting.splice(0, visitors.count)
    yield* await visitors.sendWave(
      wave,
      async (page) => [page, await visitPage(site, page.address, credentials)] as const,
    )
    if (login === 'new') login = 'current'
  }
}

export const nameOf = ({ path, request }: Address, redact: Redact): string => redact(path ?? request)

function factsOf({ path }: Address, { response, responses, isAccepted }: Visit, redact: Redact): PageFacts {
  if (response === undefined) return { status: null }
  const { status, length, isOversized, body } = response
  const isOfWorkload = path === undefined
  const facts = {
    status,
    length,
    isOversized,
    isRejected: isOfWorkload && !isAccepted && !isOversized,
    isRedirected: !isOfWorkload && responses.length > 1,
  }
  return body === null ? facts : { ...facts, asksForPassword: asksForPassword(body), ...factsOfBody(body, redact) }
}
