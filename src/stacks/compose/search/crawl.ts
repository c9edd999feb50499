// Visits the pages of one port of an app. Every request goes to that port, whichever host a link or a redirect names.
import { unescape } from 'node:querystring'
import { type Element, isTag } from 'domhandler'
import { z } from 'zod'
import type { VisitReply } from '#schema/load/search.ts'
import { selectElements } from '#util/html.ts'
import { stringsIn } from '#util/json-strings.ts'
import { parseJson } from '#util/parse-json.ts'
import { isInstaller } from '../setup/symptoms.ts'

export interface Entrance {
  /** Such as `http://app:8080`. */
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
/** Some apps act on a GET request. */
const action =
  /(log|sign).?(out|off)|delete|destroy|remove|unsubscribe|shutdown|(?<![a-z])(del|drop|purge|clear|flush|reset|revoke|cancel|disable|toggle|trash|wipe|truncate|restart|reload|stop|kill|quit|exit|crash|cron|seed|migrate|upgrade|(un)?install|setup|pprof)(?![a-z])/
const staticFile =
  /\.(css|m?js|map|png|jpe?g|gif|svg|ico|webp|avif|woff2?|ttf|mp[34]|pdf|zip|gz|bundle|txt|webmanifest)(\?|$)/
export const loopback = /^(localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\])$/

const pathOf = ({ pathname, search }: URL): string => pathname + search

export function isHarmless(path: string): boolean {
  const words = unescape(path)
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, '-')
    .toLowerCase()
  // In a topology, these characters would start a variable or a placeholder.
  return !action.test(words) && !staticFile.test(words) && !/[${}]/.test(words) && path.length <= 200
}

/** Pages that differ only in numbers or in the values of their parameters run the same code. */
export const shapeOf = (path: string): string => path.replaceAll(/=[^&]*|(?<=\/)\d+/g, '')

function resolve(references: readonly string[], { url }: Page): readonly URL[] {
  return references.flatMap((text) => URL.parse(text, url) ?? []).filter(({ protocol }) => protocol.startsWith('http'))
}

/** A link with a method, a confirmation or a handler stands for a form. Frameworks differ in their prefixes. */
const actionAttribute = /method|confirm|click|(^|-)hx-(post|put|patch|delete)$|^data-(action|remote)$/

function isPlainLink(link: Element): boolean {
  if (Object.keys(link.attribs).some((name) => actionAttribute.test(name))) return false
  if (/confirm/i.test(link.attribs['class'] ?? '')) return false
  // The elements of htmx and Turbo inherit a confirmation.
  for (let parent = link.parent; parent !== null; parent = parent.parent)
    if (isTag(parent) && Object.keys(parent.attribs).some((name) => name.includes('confirm'))) return false
  return true
}

function linksIn(body: string): readonly string[] {
  const json = parseJson(body)
  if (json !== null) return stringsIn(json).flatMap(({ text }) => (/^(https?:|\/)\S*$/.test(text) ? [text] : []))
  const anchors = selectElements('a[href]', body)
  // A page may link to one action twice, and ask for confirmation only once.
  const actions = new Set(anchors.filter((link) => !isPlainLink(link)).map(({ attribs }) => attribs['href']))
  return anchors.map(({ attribs }) => attribs['href']!).filter((href) => !actions.has(href))
}

/** An app's icons, feeds and forms reveal the base URL that it is configured with. */
function ownReferencesIn(body: string): readonly string[] {
  const elements = selectElements('form, link:is([rel~=canonical], [rel~=alternate], [rel~=icon])', body)
  return elements.flatMap(({ attribs }) => attribs['action'] ?? attribs['href'] ?? [])
}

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
    // The port has another protocol.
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

  /** An app may reject the name of its service, or redirect to its public name. */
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

  /** @param queue may grow meanwhile */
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
      for (const { host } of [...redirects, ...resolve(ownReferencesIn(body), page)]) this.#ownHosts.add(host)
    const links = [...resolve(linksIn(body), page), ...redirects]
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
