// Serves POST /browse (src/schema/load/browse.ts).
import type { BrowsedResponse, BrowseReply, BrowseRequest } from '#schema/load/browse.ts'
import { type HttpTemplate, placeholder, splitUrl } from '#schema/load/http-template.ts'
import { messageOf } from '#util/errors.ts'
import { Attempt, type HttpResponse } from '../attempt.ts'
import type { Transport } from '../driver.ts'
import type { Scope } from './messages.ts'
import type { HttpSession } from './session.ts'

/** Matches the headers that describe one request. The others identify the site or the user. */
const requestHeader = /^(accept|content-|origin$|referer$|x-requested-with$|hx-|turbo-|x-inertia|idempotency)/i
const textType = /^text\/|json|^application\/(\w+\+)?xml/

function pageTemplate(steps: readonly HttpTemplate[], path: string): HttpTemplate {
  const { url, headers } = steps.at(-1)!
  const ownValues = new Set([
    'key',
    'id',
    'value',
    'update',
    ...steps.flatMap(({ capture = {} }) => Object.keys(capture)),
  ])
  const kept = Object.entries(headers).filter(
    ([name, value]) =>
      !requestHeader.test(name) &&
      !value.matchAll(placeholder).some(([, placeholderName]) => ownValues.has(placeholderName!)),
  )
  return {
    method: 'GET',
    url: splitUrl(url)[0] + path,
    headers: { Accept: 'text/html, */*', ...Object.fromEntries(kept) },
  }
}

function summarize({ url, status, headers, body }: HttpResponse, step: HttpTemplate): BrowsedResponse {
  const address = new URL(url)
  const [, host = address.host] = Object.entries(step.headers).find(([name]) => name.toLowerCase() === 'host') ?? []
  return {
    url: `${address.protocol}//${host}${address.pathname}${address.search}`,
    status,
    location: headers.location,
    body: textType.test(headers['content-type'] ?? 'text/') ? body : null,
    length: body.length,
  }
}

export class Browser {
  readonly #session: HttpSession
  readonly #requests: Readonly<Record<string, readonly HttpTemplate[]>>
  #oldLogin: Scope | undefined

  constructor(session: HttpSession, requests: Readonly<Record<string, readonly HttpTemplate[]>>) {
    this.#session = session
    this.#requests = requests
  }

  async send(browse: BrowseRequest, transport?: Transport): Promise<BrowseReply> {
    const { request, path, written, timeoutMs } = browse
    let login = this.#oldLogin
    try {
      if (browse.login === 'new') await this.#session.renewLogin(new Attempt(timeoutMs, transport))
      if (browse.login !== 'old') login = await this.#session.currentLogin(new Attempt(timeoutMs, transport))
    } catch (error) {
      return { responses: [], isAccepted: false, id: null, hasLogin: true, loginError: messageOf(error) }
    }
    if (browse.keepsLogin) {
      this.#oldLogin = login
      return { responses: [], isAccepted: true, id: null, hasLogin: login !== undefined }
    }
    if (browse.login === 'old' && login !== undefined) this.#session.logouts.add('page', login)
    const steps = path === undefined ? this.#requests[request]! : [pageTemplate(this.#requests[request]!, path)]
    const values = { key: written.key, id: written.id ?? '', value: '1', update: written.key }
    const attempt = new Attempt(timeoutMs, transport)
    const { responses, ...result } = await this.#session.replay(login, steps, values, attempt)
    const summaries = responses.map((response, index) => summarize(response, steps[index]!))
    const { oversized } = attempt
    if (oversized !== undefined) {
      const length = Number(oversized.headers['content-length'] ?? 0)
      summaries.push({ ...summarize(oversized, steps.at(-1)!), body: null, length, isOversized: true })
    }
    return { ...result, responses: summaries, hasLogin: login !== undefined }
  }
}
