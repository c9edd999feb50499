// Decides which earlier response supplies a value that a request sends. Load testing tools call this correlation.
import type { ValueSource } from '#schema/load/http-template.ts'
import { asksForPassword } from '#util/html.ts'
import {
  bodyValuesOf,
  cookiesSentBy,
  cookiesSetBy,
  type Exchange,
  isPage,
  isReading,
  isReplayable,
  type NamedValue,
  type Recording,
  redirectOf,
  sends,
  sendsMarker,
  urlPartsOf,
} from './exchange.ts'
import { capturedFrom, findSources, isCredentialName, isIdName, type NamedSource, placeholderNameOf } from './values.ts'

export interface Supplier {
  readonly exchange: Exchange
  readonly source: ValueSource
}

const updateVerb = /^(edit|update|save|rename|publish|submit|content|upload)\b/

export class Correlator {
  readonly #recording: Recording
  readonly #login: Exchange | undefined
  readonly #hasKey: boolean

  /** @param hasKey whether the suppliers become part of the write, and so may send its key */
  constructor(recording: Recording, login: Exchange | undefined, { hasKey }: { readonly hasKey: boolean }) {
    this.#hasKey = hasKey
    this.#recording = recording
    this.#login = login
  }

  #indexOf(exchange: Exchange | undefined): number {
    return exchange === undefined ? -1 : this.#recording.exchanges.indexOf(exchange)
  }

  /** Whether the request was sent after the login. Without a login, this is true of every request. */
  isLoggedIn(exchange: Exchange): boolean {
    return this.#indexOf(exchange) > this.#indexOf(this.#login)
  }

  #before(exchange: Exchange): readonly Exchange[] {
    return this.#recording.exchanges
      .slice(0, this.#indexOf(exchange))
      .filter((earlier) => isReplayable(earlier) && (this.#hasKey || !sendsMarker(earlier, this.#recording)))
  }

  /**
   * The responses that could supply a token, in the order of the recording. A login renews tokens, so responses from
   * before the login are returned only if there are no others.
   */
  suppliersOf({ name, value }: NamedValue, user: Exchange): readonly Supplier[] {
    const suppliers = this.#before(user).flatMap((exchange) => {
      const [first] = findSources(exchange, value)
      const isRepeatable = isReading(exchange) || !this.isLoggedIn(exchange) || isCredentialName(name)
      return first === undefined || !isRepeatable || sends(exchange, value) ? [] : [{ exchange, source: first.source }]
    })
    const current = suppliers.filter(({ exchange }) => exchange === this.#login || this.isLoggedIn(exchange))
    return current.length > 0 ? current : suppliers
  }

  /** The request with which the user created the item that has this ID. */
  creatorOf({ name, value }: NamedValue, user: Exchange): Supplier | undefined {
    if (isCredentialName(name)) return undefined
    const isCounter = /^\d+$/.test(value)
    const suppliers = this.#before(user).flatMap((exchange) => {
      const found = findSources(exchange, value).find((source) => !isCounter || isIdName(source.name))
      return found === undefined || !this.isLoggedIn(exchange) ? [] : [{ exchange, source: found.source }]
    })
    // For a numeric ID, use the last request that changed data, because a small number also appears in unrelated
    // responses.
    const first = isCounter ? suppliers.findLast(({ exchange }) => !isReading(exchange)) : suppliers[0]
    return first === undefined || isReading(first.exchange) ? undefined : first
  }

  /**
   * The responses that show the item's current value of a field that an edit sends back, such as its version.
   * @param isOfItem whether a request asks for the item
   * @param read shows the item. It supplies a value that the browser knew from the response to an earlier change.
   */
  itemSuppliersOf(
    value: string,
    edit: Exchange,
    isOfItem: (exchange: Exchange) => boolean,
    read: Exchange | undefined,
  ): readonly (Supplier & NamedSource)[] {
    const places = this.#before(edit)
      .filter(isOfItem)
      .flatMap((exchange) => findSources(exchange, value).map((source) => ({ exchange, ...source })))
    const shown = places.filter(({ exchange }) => isReading(exchange))
    if (shown.length > 0 || read === undefined) return shown
    return places.flatMap((place) => (capturedFrom(read, place.source) ? [{ ...place, exchange: read }] : []))
  }

  /** Finds the editor page that reserved this number for the new item, as that of WordPress does. */
  openerOf({ name, value }: NamedValue, user: Exchange): Supplier | undefined {
    const stem = placeholderNameOf(name)
    const suppliers = this.#before(user).flatMap((exchange) => {
      const isOpener = isPage(exchange) || (exchange.method === 'GET' && redirectOf(exchange) !== undefined)
      if (!isOpener || urlPartsOf(exchange.path).some((part) => part.value === value)) return []
      const ids = findSources(exchange, value).filter((source) => isIdName(source.name))
      const found = ids.find((source) => source.name.toLowerCase().includes(stem)) ?? ids[0]
      return found === undefined ? [] : [{ exchange, source: found.source }]
    })
    return suppliers.at(-1)
  }

  /** The page with the login form, which may start the session without giving a token. */
  findLoginPage(): Exchange | undefined {
    return (
      this.#login && this.#before(this.#login).findLast((page) => isPage(page) && asksForPassword(page.response.body))
    )
  }

  /** The link that ended the previous session. An app may not show its login form during a session. */
  findLogout(): Exchange | undefined {
    const isLogout = ({ method, path }: Exchange): boolean => method === 'GET' && /(log|sign)[-_]?(out|off)/i.test(path)
    return this.#login && this.#before(this.#login).findLast(isLogout)
  }

  /** The requests that set a cookie which `user` sends, and which none of the `included` ones sets. */
  findCookieSetters(user: Exchange, included: readonly Exchange[]): readonly Exchange[] {
    const earlier = this.#before(user)
    return cookiesSentBy(user).flatMap(({ name, value }) => {
      const setters = earlier.filter((exchange) => cookiesSetBy(exchange).some((cookie) => cookie.name === name))
      const latest = setters.find((setter) => cookiesSetBy(setter).some((cookie) => cookie.value === value))
      // A login may complete only at the target of its redirect.
      const endsLogin = latest !== undefined && this.#login !== undefined && latest.path === redirectOf(this.#login)
      if (endsLogin) return [latest]
      if (setters.some((setter) => included.includes(setter))) return []
      // If no request sent a password, any request that set the cookie may be the login, so accept writes too.
      return setters.find((setter) => isReading(setter) || this.#login === undefined) ?? []
    })
  }
}

/**
 * Whether a write completes the item with this ID, as when an editor first creates an empty note or uploads a file.
 * Otherwise the item is a parent, such as a project.
 */
export function completesItem(write: Exchange, value: string, creator: Exchange): boolean {
  if (creator.fields?.some(([, field]) => typeof field !== 'string' && field.filename !== '')) return true
  const segments = urlPartsOf(write.path).filter((part) => part.isSegment && part.value !== '')
  const index = segments.findLastIndex((part) => part.value === value)
  if (index !== -1) return segments.slice(index + 1).every((part) => updateVerb.test(part.value))
  return [...urlPartsOf(write.path), ...bodyValuesOf(write)].some(
    (part) => part.value === value && /^_?id$/i.test(part.name),
  )
}
