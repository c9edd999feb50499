// Visits the pages of one port of an app. Every request goes to that port, whichever host a link or a redirect names.
import { z } from 'zod'
import type { VisitReply } from '#schema/load/search.ts'
import { parseJson } from '#util/parse-json.ts'
import { isInstaller } from '../setup/symptoms.ts'
import { isHarmless, linksIn, loopback, ownReferencesIn, pathOf, resolveLinks, shapeOf } from './links.ts'

export interface Entrance {
  /** The address of the port, such as `http://app:8080`. */
  readonly origin: string
  /** The paths of the stack's health checks. */
  readonly healthPaths: readonly string[]
  /** The hosts, with their ports, under which the app may expect to be reached. */
  readonly publicHosts: readonly string[]
  /** The headers to try first. By default, `Host` is the name of the service. */
  readonly headers?: PageRequest['headers']
}

export interface PageRequest {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
}

export interface Page extends PageRequest, VisitReply {
  /** True for `/` and for the targets of its redirects. */
  readonly isHome: boolean
}

export interface Crawler {
  readonly visit: (request: PageRequest) => Promise<VisitReply>
  readonly isSecret: (text: string) => boolean
}

const limits = { redirects: 5, hosts: 5, links: 25, operations: 15 }
const conventionalPaths = [
  '/login',
  '/api',
  '/ready',
  '/readyz',
  '/health/ready',
  '/health',
  '/healthz',
  '/healthcheck',
  '/api/health',
  '/status',
]
const documentPaths = ['/openapi.json', '/swagger.json', '/api/openapi.json', '/api/v1/openapi.json', '/v3/api-docs']

const parameters = z.array(z.object({ required: z.boolean().optional() })).default([])
const openApi = z.object({
  basePath: z.string().optional(),
  servers: z.array(z.object({ url: z.string() })).optional(),
  paths: z.record(z.string(), z.object({ parameters, get: z.object({ parameters }).optional() })),
})

/** The GET operations of an OpenAPI document that need no parameter. */
function operationsIn({ url, response }: Page): readonly string[] {
  const { data } = openApi.safeParse(parseJson(response?.body ?? null))
  if (data === undefined) return []
  const base = URL.parse(data.basePath ?? data.servers?.[0]?.url ?? '/', url)?.pathname.replace(/\/$/, '') ?? ''
  return Object.entries(data.paths)
    .filter(([, item]) => item.get && [...item.parameters, ...item.get.parameters].every(({ required }) => !required))
    .map(([path]) => base + path)
}

class Crawl {
  readonly #entrance: Entrance
  readonly #crawler: Crawler
  readonly #seen = new Set<string>()
  readonly #ownHosts: Set<string>
  readonly #links: string[] = []
  readonly #operations: string[] = []
  #headers: PageRequest['headers']

  constructor(entrance: Entrance, crawler: Crawler) {
    this.#entrance = entrance
    this.#crawler = crawler
    this.#headers = entrance.headers ?? {}
    this.#ownHosts = new Set([new URL(entrance.origin).host, ...entrance.publicHosts])
  }

  async *pages(): AsyncGenerator<Page> {
    let page = await this.#visitRoot()
    yield page
    // The port does not speak HTTP.
    if (page.response === undefined) return
    for (let count = 0; count < limits.redirects && page.response?.location !== undefined; count += 1) {
      const path = this.#links.pop()
      if (path === undefined || !this.#isWanted(path)) break
      page = await this.#visit(path, 'home')
      yield page
    }
    if (page.response && isInstaller(page.response)) return
    yield* this.#visitEach([...this.#entrance.healthPaths], Infinity)
    yield* this.#visitEach(this.#links, limits.links)
    yield* this.#visitEach([...documentPaths, ...conventionalPaths], Infinity)
    yield* this.#visitEach(this.#operations, limits.operations)
    yield* this.#visitEach(this.#links, limits.redirects)
  }

  /** Requests `/`. An app may reject the name of its service, or redirect to its public name. */
  async #visitRoot(): Promise<Page> {
    const plain = await this.#visit('/', 'home')
    const { status = 0, location } = plain.response ?? {}
    const target = location === undefined ? null : URL.parse(location, plain.url)
    let choices: Record<string, string>[] = []
    if ([400, 403, 404, 421].includes(status))
      choices = ['localhost', ...this.#entrance.publicHosts].map((Host) => ({ Host }))
    if (target?.pathname === '/' && target.origin !== new URL(plain.url).origin)
      choices = [{ Host: target.host, 'X-Forwarded-Proto': target.protocol.slice(0, -1) }]
    for (const headers of choices.filter(({ Host = '' }) => !this.#crawler.isSecret(Host)).slice(0, limits.hosts)) {
      this.#headers = headers
      const page = await this.#visit('/', 'home')
      const isRejected = [undefined, 400, 403, 421].includes(page.response?.status)
      if (!isRejected && (page.response?.status !== status || page.response.location !== location)) return page
    }
    this.#headers = plain.headers
    return plain
  }

  #isWanted(path: string): boolean {
    return path.startsWith('/') && !this.#seen.has(shapeOf(path)) && isHarmless(path) && !this.#crawler.isSecret(path)
  }

  /** @param queue the paths to visit; each visit may append more */
  async *#visitEach(queue: string[], limit: number): AsyncGenerator<Page> {
    let count = 0
    while (queue.length > 0 && count < limit) {
      const path = queue.shift()!
      if (!this.#isWanted(path)) continue
      count += 1
      yield await this.#visit(path, 'other')
    }
  }

  async #visit(path: string, kind: 'home' | 'other'): Promise<Page> {
    this.#seen.add(shapeOf(path))
    const request = { url: this.#entrance.origin + path, headers: this.#headers }
    const page = { ...request, ...(await this.#crawler.visit(request)), isHome: kind === 'home' }
    const { location, body = '' } = page.response ?? {}
    const target = location === undefined ? null : URL.parse(location, page.url)
    const redirects = target === null ? [] : [target]
    if (page.isHome)
      for (const { host } of [...redirects, ...resolveLinks(ownReferencesIn(body), page.url)]) this.#ownHosts.add(host)
    const links = [...resolveLinks(linksIn(body), page.url), ...redirects]
    const own = links.filter(({ host, hostname }) => this.#ownHosts.has(host) || loopback.test(hostname))
    this.#links.push(...own.map(pathOf))
    this.#operations.push(...operationsIn(page))
    return page
  }
}

/** Yields a bounded number of pages, starting with `/`. A page is requested only when the caller asks for it. */
export function crawl(entrance: Entrance, crawler: Crawler): AsyncGenerator<Page> {
  return new Crawl(entrance, crawler).pages()
}
