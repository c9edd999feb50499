// A reverse proxy on the loopback interface, which records the user's requests. It can reach nothing but the world.
import { once } from 'node:events'
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request as sendRequest,
  type Server,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Duplex } from 'node:stream'
import { buffer, json } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { connect as connectTls } from 'node:tls'
import { z } from 'zod'
import type { Gateway } from '#world/gateway.ts'
import { formatCount } from '#schema/values.ts'
import { EnvironmentError, messageOf, reasonOf } from '#util/errors.ts'
import { mapStrings } from '#util/json-strings.ts'
import { loopback } from '#compose/search/links.ts'
import {
  blockedPathOf,
  confiningPolicy,
  confiningScript,
  describeBlocked,
  ownPaths,
  withConfiningScript,
} from './confine.ts'
import {
  type Exchange,
  isBinary,
  isScript,
  isWorthKeeping,
  type Markers,
  parseFields,
  type Recording,
  searchedTextOf,
} from './exchange.ts'
import { singleSignOn, singleSignOnMessage, webSocketMessage } from './failures.ts'
import { type Frontend, replaceOrigins } from './frontend.ts'

export interface ProxyOptions {
  readonly frontends: readonly Frontend[]
  /** The local port of the first frontend. 0 selects a free one. */
  readonly port: number
  readonly markers: Markers
  readonly connect: Gateway['connect']
  readonly onExchange: (exchange: Exchange) => void
  /** Receives each warning once. */
  readonly warn: (message: string) => void
  /** Default: `maxRecordedRequests` */
  readonly maxRequests?: number
}

/** Without these headers, every response is complete and uncompressed. */
const droppedRequestHeader =
  /^(accept-encoding|if-none-match|if-modified-since|connection|keep-alive|transfer-encoding|expect)$/
/** The app's own policies are dropped, because they name its real addresses and would send reports there. */
const droppedResponseHeader =
  /^(connection|keep-alive|transfer-encoding|strict-transport-security|content-security-policy.*|report-to|reporting-endpoints)$/
/** The values of `Sec-Fetch-Dest` for the files that may come from any host. */
const assetDestinations = new Set(['script', 'style', 'image', 'font', 'audio', 'video'])
/** The limits on a recording's size (docs/how-to/record.md). A test suite may send far more than a person. */
export const maxRecordedRequests = 5000
const maxRecordedMiB = 512

const violationReport = z.object({ 'csp-report': z.object({ 'blocked-uri': z.string() }) })
const passwordEdit = z.object({ input: z.string(), number: z.int(), value: z.string() })

const without = (headers: IncomingHttpHeaders, dropped: RegExp): IncomingHttpHeaders =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !dropped.test(name)))

/** Edits a body as text. Latin-1 keeps every byte of a binary body. */
const mapBytes = (bytes: Buffer, change: (text: string) => string): Buffer =>
  Buffer.from(change(bytes.toString('latin1')), 'latin1')

/**
 * Adapts a cookie to the proxy's address. Browsers drop the cookies of another domain, and some drop `Secure` ones over
 * HTTP. A cookie that must have that flag keeps it.
 */
function localizeCookie(cookie: string): string {
  const needsSecure = /^__(Host|Secure)-|samesite=none/i.test(cookie)
  return cookie.replaceAll(needsSecure ? /;\s*domain=[^;]*/gi : /;\s*(domain=[^;]*|secure\b)/gi, '')
}

export class RecordingProxy implements AsyncDisposable {
  readonly #options: ProxyOptions
  readonly #servers: Server[] = []
  /** Maps each of the app's hosts to the proxy's origin. */
  readonly #toLocal = new Map<string, string>()
  /** Maps each of the proxy's hosts to the app's origin. */
  readonly #toPublic = new Map<string, string>()
  /** A request gets its place in this list when it starts. The entry is null until the request has ended. */
  readonly #exchanges: (Exchange | null)[] = []
  readonly #scripts = new Set<string>()
  readonly #warnings = new Set<string>()
  /** The latest edit of each password input. */
  readonly #passwords = new Map<string, z.infer<typeof passwordEdit>>()
  #recordedRequests = 0
  #recordedBytes = 0
  #exceededLimit: string | undefined
  #hasWebSocket = false

  private constructor(options: ProxyOptions) {
    this.#options = options
  }

  /** @throws EnvironmentError if the port is taken */
  static async start(options: ProxyOptions): Promise<RecordingProxy> {
    const proxy = new RecordingProxy(options)
    for (const [index, frontend] of options.frontends.entries())
      await proxy.#listen(frontend, index === 0 ? options.port : 0)
    return proxy
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#servers[0]!.address() as AddressInfo).port}`
  }

  get recording(): Recording {
    const exchanges = this.#exchanges.filter((exchange) => exchange !== null)
    return {
      exchanges,
      ...this.#options.markers,
      scripts: [...this.#scripts],
      typedPasswords: [...this.#passwords.values()].map(({ value }) => value),
      hasWebSocket: this.#hasWebSocket,
    }
  }

  /** The limit at which a request was refused, such as `5,000 requests`. Undefined if none was. */
  get exceededLimit(): string | undefined {
    return this.#exceededLimit
  }

  get #origins(): readonly string[] {
    return [...this.#toPublic.keys()].map((host) => `http://${host}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.#servers) server.close().closeAllConnections()
  }

  async #listen(frontend: Frontend, wanted: number): Promise<void> {
    const server = createServer((request, response) => {
      this.#answer(frontend, request, response).catch((error: unknown) => {
        if (response.headersSent) response.destroy()
        else response.writeHead(502).end(`firedrill cannot reach ${frontend.origin}: ${messageOf(error)}\n`)
      })
    })
    server.on('upgrade', (_request, socket) => {
      this.#hasWebSocket = true
      this.#warn(webSocketMessage)
      socket.on('error', () => {}).end('HTTP/1.1 501 Not Implemented\r\nConnection: close\r\n\r\n')
    })
    await once(server.listen(wanted, '127.0.0.1'), 'listening').catch((error: unknown) => {
      throw new EnvironmentError(`cannot listen on port ${wanted} (${reasonOf(error)}); choose another with --port`)
    })
    this.#servers.push(server)
    const { port } = server.address() as AddressInfo
    for (const alias of frontend.aliases)
      if (!this.#toLocal.has(alias)) this.#toLocal.set(alias, `http://127.0.0.1:${port}`)
    for (const name of ['127.0.0.1', 'localhost']) this.#toPublic.set(`${name}:${port}`, frontend.publicOrigin)
  }

  #warn(message: string): void {
    if (!this.#warnings.has(message)) this.#options.warn(message)
    this.#warnings.add(message)
  }

  async #connect({ origin, target, headers }: Frontend): Promise<Duplex> {
    const socket = await this.#options.connect(target.host, target.port)
    if (origin.startsWith('http:')) return socket
    // The tunnel ends in the world, whose certificate is usually self-signed.
    return connectTls({ socket, servername: headers['host']!.split(':')[0], rejectUnauthorized: false })
  }

  async #answer(frontend: Frontend, request: IncomingMessage, response: ServerResponse): Promise<void> {
    // Accept only loopback hosts. Any other means a DNS rebinding attack, or a client that expects a forward proxy.
    const { host = '' } = request.headers
    if (!request.url!.startsWith('/') || !loopback.test(host.replace(/:\d+$/, '')))
      return void response.writeHead(421).end(`Send the request to ${this.url} itself.\n`)
    // A service worker could answer with pages that lack the policy, and would outlive the recording.
    if (request.headers['service-worker'] !== undefined) return void response.writeHead(404).end()
    response.setHeader('content-security-policy', confiningPolicy(this.#origins))
    const { pathname, searchParams } = new URL(this.url + request.url!)
    switch (pathname) {
      case ownPaths.script:
        return void response
          .writeHead(200, { 'content-type': 'text/javascript' })
          .end(confiningScript(this.#origins, this.#toLocal))
      case ownPaths.blocked:
        return void response.writeHead(403, { 'content-type': 'text/plain' }).end(this.#block(searchParams.get('to')))
      case ownPaths.report:
        this.#block(violationReport.parse(await json(request))['csp-report']['blocked-uri'])
        return void response.writeHead(204).end()
      case ownPaths.password:
        this.#keepPassword(passwordEdit.parse(await json(request)))
        return void response.writeHead(204).end()
      default:
        return this.#forward(frontend, request, response)
    }
  }

  /** Warns of a request that the browser has not sent, and returns the warning. */
  #block(address: string | null): string | undefined {
    const url = URL.parse(address ?? '')
    if (url === null) return undefined
    this.#hasWebSocket ||= url.protocol.startsWith('ws')
    const isRewritten = this.#options.frontends.some(({ aliases }) => aliases.includes(url.host))
    const message = describeBlocked(url, { isRewritten })
    this.#warn(message)
    return message
  }

  /** The edits may arrive in any order. */
  #keepPassword(edit: z.infer<typeof passwordEdit>): void {
    if (edit.number > (this.#passwords.get(edit.input)?.number ?? 0)) this.#passwords.set(edit.input, edit)
  }

  async #forward(frontend: Frontend, request: IncomingMessage, response: ServerResponse): Promise<void> {
    // A request that is not recorded must not reach the app, or the recording would lack a change of its data.
    this.#exceededLimit ??= this.#findReachedLimit()
    if (this.#exceededLimit !== undefined) {
      const message = `The recording has reached its limit of ${this.#exceededLimit}, so further requests are refused.`
      this.#warn(message)
      return void response.writeHead(503, { 'content-type': 'text/plain' }).end(`${message}\n`)
    }
    const place = this.#exchanges.push(null) - 1
    const publish = (text: string): string => replaceOrigins(text, this.#toPublic)
    const body = mapBytes(await buffer(request), publish)
    const headers = {
      ...mapStrings(without(request.headers, droppedRequestHeader), publish),
      ...frontend.headers,
    } as Record<string, string>
    if (body.length > 0) headers['content-length'] = String(body.length)
    const sent = { method: request.method!, path: publish(request.url!), headers }
    const socket = await this.#connect(frontend)
    response.once('close', () => socket.destroy())
    const answer = await new Promise<IncomingMessage>((resolve, reject) =>
      sendRequest({ ...sent, createConnection: () => socket }, resolve)
        .on('error', reject)
        .end(body),
    )
    const status = answer.statusCode!
    const type = answer.headers['content-type'] ?? ''
    const destination = request.headers['sec-fetch-dest'] ?? ''
    const localHeaders = this.#localizeHeaders(answer.headers)
    if (!assetDestinations.has(destination)) this.#confineRedirects(localHeaders)
    const keep = async (length: number, text: string): Promise<void> => {
      if (!isWorthKeeping(sent.method, type, length)) return
      this.#recordedRequests += 1
      this.#recordedBytes += body.length + text.length
      const received = { url: frontend.origin + sent.path, status, headers: answer.headers, body: text }
      const fields = await parseFields(body, headers['content-type'])
      this.#exchanges[place] = { ...sent, origin: frontend.origin, body, fields, response: received }
      this.#options.onExchange(this.#exchanges[place])
    }
    const isDownload = sent.method === 'GET' && isBinary(type)
    if (isDownload) await keep(Number(answer.headers['content-length'] ?? 0), '')
    if (isDownload || type.includes('event-stream') || sent.method === 'HEAD') {
      response.writeHead(status, localHeaders).flushHeaders()
      return pipeline(answer, response)
    }
    const content = await buffer(answer)
    if (isScript(type)) this.#scripts.add(content.toString())
    await keep(content.length, searchedTextOf(type, content))
    let localized = mapBytes(content, (text) => replaceOrigins(text, this.#toLocal))
    const isBrowsersPage = request.headers['sec-fetch-mode'] === 'navigate' && type.includes('html')
    if (isBrowsersPage && answer.headers['content-encoding'] === undefined)
      localized = mapBytes(localized, withConfiningScript)
    // A later recording on this port may rewrite other addresses.
    response.writeHead(status, { ...localHeaders, 'cache-control': 'no-cache', 'content-length': localized.length })
    response.end(localized)
  }

  #findReachedLimit(): string | undefined {
    const { maxRequests = maxRecordedRequests } = this.#options
    if (this.#recordedRequests >= maxRequests) return formatCount(maxRequests, 'request')
    return this.#recordedBytes >= maxRecordedMiB * 2 ** 20 ? `${maxRecordedMiB} MiB` : undefined
  }

  /**
   * Returns the address that replaces the target of a redirect. Another host is taken for the app's own, because the
   * app's base URL may be in a file or in its database.
   */
  #confineTarget(address: string): string {
    const target = URL.parse(address, this.url)
    if (!target?.protocol.startsWith('http') || this.#origins.includes(target.origin)) return address
    const { host, hostname, pathname, search, hash } = target
    if (!this.#toLocal.has(host)) {
      if (singleSignOn.test(search)) {
        this.#warn(singleSignOnMessage)
        return this.url + blockedPathOf(target)
      }
      this.#toLocal.set(host, this.url)
      if (!loopback.test(hostname))
        this.#warn(
          `The app redirected to ${host}, which is taken for its own address. Single sign-on is not supported.`,
        )
    }
    return this.#toLocal.get(host)! + replaceOrigins(pathname + search + hash, this.#toLocal)
  }

  #confineRedirects(headers: IncomingHttpHeaders): void {
    const { location, refresh } = headers
    if (location !== undefined) headers.location = this.#confineTarget(location)
    const [, delay, address] = /^([\d.]+)[\s;,]+(?:url\s*=\s*)?['"]?([^'"]+)/i.exec(String(refresh)) ?? []
    if (address !== undefined) headers['refresh'] = `${delay}; url=${this.#confineTarget(address)}`
  }

  #localizeHeaders(received: IncomingHttpHeaders): IncomingHttpHeaders {
    const headers = mapStrings(without(received, droppedResponseHeader), (text) => replaceOrigins(text, this.#toLocal))
    if (headers['set-cookie'] !== undefined) headers['set-cookie'] = headers['set-cookie'].map(localizeCookie)
    return headers
  }
}
