// The cookies of a login or an operation. They follow RFC 6265, except where it would make a correct app fail a drill:
// an app is often reached without the proxy that gives it TLS and its public name in production.
import { isIP } from 'node:net'
import { Cookie, CookieJar, domainMatch, MemoryCookieStore, parseDate } from 'tough-cookie'
import type { HttpResponse } from '../attempt.ts'

/** The cookies that are stored under this name are sent to every host. */
const everyHost = 'every-host.invalid'

/**
 * Whether a host has a public DNS name. Only then are cookies scoped to the host: compose service names and IP
 * addresses do not show which hosts would form one site in production.
 */
function isPublicName(hostname: string): boolean {
  return hostname.includes('.') && isIP(hostname) === 0 && !/\.(internal|local|localhost)$/.test(hostname)
}

/** The URL under which cookies are stored. It is always HTTPS, so that `Secure` cookies work over plain HTTP. */
const secureUrl = (hostname: string, pathname: string): string => `https://${hostname}${pathname}`

/** Sets `expires` by this machine's clock, because a fault may skew the server's. */
function fixExpiry(cookie: Cookie, { headers }: HttpResponse): void {
  const serverDate = parseDate(String(headers['date']))
  if (cookie.maxAge === null && cookie.expires instanceof Date && serverDate !== undefined)
    cookie.maxAge = (cookie.expires.getTime() - serverDate.getTime()) / 1000
  // tough-cookie would count Max-Age from the cookie's last use.
  cookie.expires = cookie.expiryDate(new Date()) ?? 'Infinity'
  cookie.maxAge = null
}

const isExpired = (cookie: Cookie): boolean => cookie.TTL() <= 0

export class Cookies {
  readonly #store = new MemoryCookieStore()
  readonly #jar = new CookieJar(this.#store, { prefixSecurity: 'unsafe-disabled' })
  /** The received cookies in chronological order, including those that were replaced. */
  readonly #received: Cookie[] = []
  #fromLogin: readonly Cookie[] = []

  /**
   * Copies a login's cookies into this operation's jar. Later responses do not change the values that other operations
   * see, but can extend the cookies' expiry.
   */
  async inherit(login: Cookies): Promise<void> {
    this.#fromLogin = login.#received
    this.#received.push(...login.#received)
    for (const cookie of login.#received) await this.#store.putCookie(cookie)
  }

  /** Stores the cookies that a response sets, and returns their values. */
  receive(response: HttpResponse): readonly string[] {
    const cookies = [response.headers['set-cookie'] ?? []].flat().flatMap((header) => Cookie.parse(header) ?? [])
    for (const cookie of cookies) {
      fixExpiry(cookie, response)
      this.#add(cookie, new URL(response.url))
      this.#extendLogin(cookie)
    }
    return cookies.filter((cookie) => cookie.value !== '' && !isExpired(cookie)).map(({ value }) => value)
  }

  /** The `Cookie` header of a request; empty if no cookie applies. */
  headerFor({ hostname, pathname }: URL): string {
    if (this.#received.length === 0) return ''
    const hostnames = isPublicName(hostname) ? [hostname, everyHost] : [everyHost]
    const cookies = hostnames.flatMap((name) => this.#jar.getCookiesSync(secureUrl(name, pathname)))
    return cookies.map((cookie) => cookie.cookieString()).join('; ')
  }

  /** The latest value that was set, for whichever host and path. */
  get(name: string): string | undefined {
    const cookie = this.#received.findLast(({ key }) => key === name)
    return cookie === undefined || isExpired(cookie) ? undefined : cookie.value
  }

  get names(): readonly string[] {
    return [...new Set(this.#received.map(({ key }) => key))].filter((name) => this.get(name) !== undefined)
  }

  /** The names of the login's cookies that a response to this operation has deleted. */
  get deletedFromLogin(): readonly string[] {
    const live = this.#fromLogin.filter((cookie) => !isExpired(cookie))
    return live.map(({ key }) => key).filter((name) => !this.get(name))
  }

  /** A copy in which the cookies that are valid now stay valid, so that a later test depends only on the app. */
  withoutExpiry(): Cookies {
    const copy = new Cookies()
    for (const cookie of this.#received) {
      const clone = cookie.clone()!
      if (!isExpired(cookie)) clone.expires = 'Infinity'
      copy.#received.push(clone)
    }
    return copy
  }

  #add(cookie: Cookie, { hostname, pathname }: URL): void {
    // If the cookie's Domain does not match the URL's host, it names the production site or the Host header. Such a
    // cookie is sent to every host, as is one from a host without a public name.
    const isScoped = isPublicName(hostname) && (cookie.domain === null || domainMatch(hostname, cookie.domain))
    if (!isScoped) cookie.domain = null
    const url = secureUrl(isScoped ? hostname : everyHost, pathname)
    if (this.#jar.setCookieSync(cookie, url, { ignoreError: true })) this.#received.push(cookie)
  }

  /** Extends the expiry of the login's cookie, because an app may renew its session cookie in every response. */
  #extendLogin(renewed: Cookie): void {
    const original = this.#fromLogin.findLast(
      ({ key, domain, path }) => key === renewed.key && domain === renewed.domain && path === renewed.path,
    )
    if (original === undefined || isExpired(original)) return
    if (renewed.TTL() > original.TTL()) original.expires = renewed.expires
  }
}
