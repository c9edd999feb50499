// Translates recorded requests into a topology's `workload`. A draft is a guess until a trial has replayed it.
import { isUtf8 } from 'node:buffer'
import { extname } from 'node:path'
import type { ValueSource } from '#schema/load/http-template.ts'
import { escapeDollars } from '#util/json-strings.ts'
import { parseJson } from '#util/parse-json.ts'
import { isPlaceholder } from '#util/secret-patterns.ts'
import { isDistinctive } from '#util/secrets.ts'
import { redirectPattern } from '../trial.ts'
import { completesItem, Correlator, type Supplier } from './correlate.ts'
import {
  bodyValuesOf,
  cookiesSentBy,
  cookiesSetBy,
  type Exchange,
  mapUrlParts,
  type NamedValue,
  type RecordedFile,
  type Recording,
  redirectOf,
  sends,
  urlPartsOf,
} from './exchange.ts'
import { Inputs } from './inputs.ts'
import { findLogin, inlinePasswordsOf, type Read } from './roles.ts'
import {
  escapePattern,
  isCredentialName,
  isIdName,
  isPasswordName,
  isToken,
  isUuid,
  looksRandom,
  placeholderNameOf,
} from './values.ts'

/** The parts of a browser's requests that most apps do not need. */
export const omissions = [
  'empty',
  'prefilled',
  'generated',
  'agent',
  'unexplained',
  'cookies',
  'origin',
  'login-page',
  'host',
] as const
export type Omission = (typeof omissions)[number]

export interface Choices {
  readonly write: Exchange
  /** Whether each write obtains its own tokens and IDs. Otherwise the login captures them once. */
  readonly isFresh: boolean
  /** The requests that must follow the write before the app stores it, such as a confirmation. */
  readonly completion?: readonly Exchange[]
  readonly read?: Read | undefined
  /** The pages to request, by name. */
  readonly pages?: Readonly<Record<string, Exchange>>
  readonly effect?: Readonly<Record<string, string>> | undefined
  readonly omitted?: readonly Omission[]
}

export interface Project {
  /** The variables that the topology can already use. */
  readonly variables: Readonly<Record<string, string | undefined>>
  /** The placeholders that `setup` has captured. */
  readonly values: Readonly<Record<string, string>>
  /** Stores a file to upload, and returns its path for the topology. */
  readonly storeUpload: (content: Buffer, extension: string) => string
}

/** A request as it is written in a topology. */
type Request = Record<string, unknown> & { headers?: Record<string, string>; capture?: Record<string, ValueSource> }

export interface Draft {
  readonly workload: Record<string, unknown>
  /** The new variables that the workload uses. */
  readonly variables: Readonly<Record<string, string>>
  /** The passwords and tokens that were replaced by variables or placeholders. */
  readonly secrets: readonly string[]
  /** The names of the tokens that no response had. */
  readonly unexplained: readonly string[]
}

type Sequence = 'login' | 'write'

/** The request that is being translated. */
interface Use {
  readonly exchange: Exchange
  readonly sequence: Sequence | 'read' | 'page'
}

interface Part extends NamedValue {
  readonly place: 'segment' | 'header' | 'field'
}

/** A load client sets these headers itself, or they only concern a browser's cache and policies. */
const ignoredHeader =
  /^(:|sec-|if-|accept-|proxy-|x-forwarded-for|(host|cookie|connection|content-(length|type)|cache-control|pragma|priority|dnt|te|expect|upgrade-insecure-requests|keep-alive|transfer-encoding|purpose|baggage|sentry-trace|traceparent)$)/
const databaseVariable = /postgres|pg|mysql|maria|redis|mongo|rabbit|db|database|smtp/i
/** Matches an option, an ID or a user name, as opposed to a text that may be personal data. */
const plainWord = /^[\w./-]*$/
const maxInlineLength = 500
/** Marks a JSON number that must be sent as text, because it is a placeholder or does not fit a double. */
const unquoted = '\u0001'

const titleCase = (name: string): string => name.replaceAll(/\b[a-z]/g, (letter) => letter.toUpperCase())

/** Whether the text has the value in quotes, or as the content of an XML element. */
const isQuoted = (value: string, text: string): boolean =>
  new RegExp(`["'>]${escapePattern(value)}\\\\?["'<]`).test(text)

function unusedName(stem: string, isTaken: (name: string) => boolean): string {
  let name = stem
  for (let number = 2; isTaken(name); number += 1) name = `${stem}${number}`
  return name
}

class Drafter {
  readonly #recording: Recording
  readonly #project: Project
  readonly #choices: Choices
  readonly #login: Exchange | undefined
  readonly #inputs: Inputs
  readonly #correlator: Correlator
  /** Finds the suppliers whose requests each write repeats for itself. */
  readonly #writeCorrelator: Correlator
  readonly #steps = { login: new Map<Exchange, Request>(), write: new Map<Exchange, Request>() }
  /** The captured values, by the name of their placeholder. */
  readonly #captures = new Map<string, { readonly value: string; readonly sequence: Sequence }>()
  readonly #uuids: string[] = []
  readonly #variables: Record<string, string> = {}
  readonly #secrets: string[] = []
  readonly #unexplained = new Set<string>()

  constructor(recording: Recording, project: Project, choices: Choices) {
    this.#recording = recording
    this.#project = project
    this.#choices = choices
    this.#login = findLogin(recording, choices.write)
    this.#inputs = Inputs.of(recording)
    this.#correlator = new Correlator(recording, this.#login, { hasKey: false })
    this.#writeCorrelator = new Correlator(recording, this.#login, { hasKey: true })
  }

  draft(): Draft {
    const { write, completion = [], read, pages = {}, effect } = this.#choices
    if (this.#login !== undefined) this.#include(this.#login, 'login')
    const written = this.#include(write, 'write')
    for (const exchange of completion) this.#include(exchange, 'write')
    if (read?.id !== undefined) written['id'] = escapeDollars(read.id.source)
    const reading = read && this.#request({ exchange: read.exchange, sequence: 'read' })
    const named = Object.entries(pages).map(
      ([name, exchange]) => [name, this.#request({ exchange, sequence: 'page' })] as const,
    )
    this.#prepareSession()
    const others = [...this.#steps.write.values(), reading, ...named.map(([, request]) => request)]
    const headers = extractCommonHeaders(others.filter((request) => request !== undefined))
    const requests = named.length === 0 ? undefined : Object.fromEntries(named)
    const workload = {
      // A world's certificate is rarely one that this machine trusts.
      insecure: write.origin.startsWith('https:') || undefined,
      login: this.#list('login'),
      headers,
      write: this.#list('write'),
      read: reading,
      effect,
      requests,
    }
    return {
      // The round trip through JSON drops the undefined keys.
      workload: JSON.parse(JSON.stringify(workload)) as Draft['workload'],
      variables: this.#variables,
      secrets: this.#secrets,
      unexplained: [...this.#unexplained],
    }
  }

  #omits(omission: Omission): boolean {
    return this.#choices.omitted?.includes(omission) === true
  }

  #list(sequence: Sequence): Request | readonly Request[] | undefined {
    const requests = this.#recording.exchanges
      .map((exchange) => this.#steps[sequence].get(exchange))
      .filter((request) => request !== undefined)
    return requests.length > 1 ? requests : requests[0]
  }

  #include(exchange: Exchange, sequence: Sequence): Request {
    const request = this.#steps[sequence].get(exchange) ?? this.#request({ exchange, sequence })
    this.#steps[sequence].set(exchange, request)
    return request
  }

  /** Adds the requests that contribute only a cookie. */
  #prepareSession(): void {
    const page = this.#correlator.findLoginPage()
    if (page !== undefined && !this.#omits('login-page')) this.#include(page, 'login')
    if (this.#omits('cookies')) return
    const included = [...this.#steps.login.keys(), ...this.#steps.write.keys()]
    for (const setter of this.#correlator.findCookieSetters(this.#choices.write, included))
      this.#include(setter, 'login')
  }

  #request(use: Use): Request {
    const { exchange } = use
    const target = redirectOf(exchange)
    const url = this.#url(use)
    const { type, ...body } = this.#body(use)
    const headers = this.#headers(use)
    if (type !== undefined) headers['Content-Type'] = type
    return {
      [exchange.method.toLowerCase()]: url,
      headers: Object.keys(headers).length === 0 ? undefined : headers,
      ...body,
      redirect: target && escapeDollars(redirectPattern(this.#withoutVariableParts(target))),
    } as Request
  }

  /** Redacts the keys and the tokens of a URL, so that a pattern matches any others. */
  #withoutVariableParts(path: string): string {
    const isVariable = (part: NamedValue): boolean => isToken(part) || this.#literal(part.value).includes('{key}')
    return mapUrlParts(path, (part, encoded) => (isVariable(part) ? '***' : encoded))
  }

  #url(use: Use): string {
    const { origin, path, headers } = use.exchange
    const mapped = mapUrlParts(path, (part, encoded, isSegment) => {
      const replaced = this.#text({ ...part, place: isSegment ? 'segment' : 'field' }, use)
      if (replaced === escapeDollars(part.value)) return escapeDollars(encoded)
      return replaced?.replaceAll(/\$\{\w+\}|\{\w+\}|([^{$]+)/g, (all, plain?: string) =>
        plain ? encodeURIComponent(plain) : all,
      )
    })
    const [, credentials] = /^Basic (.+)/i.exec(headers['authorization'] ?? '') ?? []
    if (credentials === undefined) return origin + mapped
    const [user = '', ...rest] = Buffer.from(credentials, 'base64').toString().split(':')
    const name = looksRandom(user) ? this.#variable('token', user) : encodeURIComponent(user)
    const password = rest.join(':') && this.#variable('password', rest.join(':'))
    return origin.replace('//', () => `//${name}:${password}@`) + mapped
  }

  #headers(use: Use): Record<string, string> {
    const { origin, headers: sent } = use.exchange
    const stated: Record<string, string | undefined> = {}
    if (sent['host'] !== new URL(origin).host && !this.#omits('host')) stated['host'] = sent['host']
    for (const [name, value] of Object.entries(sent))
      if (!ignoredHeader.test(name)) stated[name] = this.#header({ name, value, place: 'header' }, use)
    if (!this.#omits('agent')) stated['cookie'] = this.#scriptCookies(use)
    const kept = Object.entries(stated).flatMap(([name, value]) => (value ? [[titleCase(name), value] as const] : []))
    return Object.fromEntries(kept)
  }

  #header(part: Part, use: Use): string | undefined {
    const { name, value } = part
    if (name === 'origin' || name === 'referer') {
      const url = URL.parse(value)
      if (url === null || this.#omits('origin')) return undefined
      const isPlain = !urlPartsOf(url.pathname).some(isToken) && !url.pathname.includes(this.#recording.marker)
      const origin = this.#omits('host') ? use.exchange.origin : url.origin
      return name === 'origin' ? origin : origin + (isPlain ? escapeDollars(url.pathname) : '/')
    }
    if (name === 'x-forwarded-proto') return this.#omits('host') ? undefined : value
    if (name === 'user-agent') return this.#omits('agent') ? undefined : 'Mozilla/5.0'
    if (name === 'accept') {
      const [preferred] = value.split(',')
      return preferred === '*/*' || (preferred === 'text/html' && this.#omits('agent')) ? undefined : preferred
    }
    const [, scheme = '', token = value] = (name === 'authorization' && /^(\w+ )(\S+)$/.exec(value)) || []
    if (/^basic/i.test(scheme)) return undefined
    const replaced = this.#text({ ...part, value: token }, use)
    return replaced && scheme + replaced
  }

  /**
   * The cookies in which a page's script has stored a token. Other cookies may belong to any app on the user's machine.
   */
  #scriptCookies(use: Use): string {
    const issued = new Set(this.#recording.exchanges.flatMap(cookiesSetBy).map(({ name }) => name))
    return cookiesSentBy(use.exchange)
      .filter((cookie) => !issued.has(cookie.name) && isToken(cookie))
      .filter((cookie) => this.#correlator.suppliersOf(cookie, use.exchange).length > 0)
      .map((cookie) => `${cookie.name}=${this.#token({ ...cookie, place: 'header' }, use)}`)
      .join('; ')
  }

  #body(use: Use): { readonly type?: string | undefined } & Record<string, unknown> {
    const { body, fields, headers } = use.exchange
    const type = headers['content-type']
    if (fields !== undefined) return { [type!.includes('multipart') ? 'multipart' : 'form']: this.#fields(use) }
    if (body.length === 0) return {}
    if (!isUtf8(body)) return { type, body: { file: this.#project.storeUpload(body, '.bin') } }
    const text = body.toString()
    if (!/^\s*[[{]/.test(text) || parseJson(text) === null)
      return { type, body: this.#text({ name: '', value: text, place: 'segment' }, use) }
    const json = parseJson(text, (name, item, context) => this.#member(name, item, context?.source, use)) ?? {}
    const serialized = JSON.stringify(json)
    const withNumbers = serialized.replaceAll(/"\\u0001([^"]*)"/g, '$1')
    if (withNumbers !== serialized) return { type, body: withNumbers }
    return { type: type?.startsWith('application/json') ? undefined : type, json }
  }

  #member(name: string, item: unknown, source: string | undefined, use: Use): unknown {
    // Treat an element of an array like a segment of a path, because neither can be omitted.
    const place = /^\d*$/.test(name) ? 'segment' : 'field'
    const isEmpty = item === null || (Array.isArray(item) && item.length === 0)
    if (isEmpty && place === 'field' && this.#omits('empty')) return undefined
    if (typeof item === 'string') return this.#text({ name, value: item, place }, use)
    if (typeof item !== 'number') return item
    const placeholder = this.#placeholder({ name, value: source!, place: 'field' }, use)
    if (placeholder) return unquoted + placeholder
    return Math.abs(item) > Number.MAX_SAFE_INTEGER ? unquoted + source! : item
  }

  #fields(use: Use): Record<string, unknown> {
    const translated = use.exchange.fields!.flatMap(([name, value]) => {
      const stated = typeof value === 'string' ? this.#text({ name, value, place: 'field' }, use) : this.#upload(value)
      return stated === undefined ? [] : [{ name, stated }]
    })
    const groups = [...Map.groupBy(translated, ({ name }) => name)]
    return Object.fromEntries(
      groups.map(([name, members]) => [
        name,
        members.length === 1 ? members[0]!.stated : members.map(({ stated }) => stated),
      ]),
    )
  }

  #upload({ filename, type, content }: RecordedFile): object | undefined {
    if (filename === '' && this.#omits('empty')) return undefined
    const named = { filename: this.#literal(filename), type }
    const text = content.toString()
    const isInline = isUtf8(content) && (text.length <= maxInlineLength || text.includes(this.#recording.marker))
    return isInline
      ? { ...named, text: this.#literal(text) }
      : { ...named, file: this.#project.storeUpload(content, extname(filename)) }
  }

  #literal(text: string): string {
    return escapeDollars(text).replaceAll(new RegExp(escapePattern(this.#recording.marker), 'gi'), '{key}')
  }

  /** The text that replaces a part in the template; undefined if the part is omitted. */
  #text(part: Part, use: Use): string | undefined {
    const { value, place } = part
    if (place === 'field' && value === '' && this.#omits('empty')) return undefined
    // A 13-digit timestamp in a parameter is a cache buster, which can be omitted.
    if (place === 'field' && /^[a-z]*1\d{12}$/.test(value) && this.#omits('generated')) return undefined
    const whole = this.#placeholder(part, use)
    if (whole !== undefined) return whole ?? undefined
    if (place === 'field' && !plainWord.test(value)) {
      const author = this.#inputs.authorOf(part)
      if (author === 'app' && this.#omits('prefilled')) return undefined
      if (author === 'user' && use.exchange === this.#login) return this.#publicVariable(part.name, value)
    }
    // A weak password, such as `admin`, is also a part of other words.
    const isInside = (password: string): boolean =>
      isDistinctive(password) ? value.includes(password) : isQuoted(password, value)
    const passwords = [...inlinePasswordsOf(value), ...this.#inputs.passwords.filter(isInside)]
    const pieces = value.split(
      new RegExp(`(${[...passwords.map(escapePattern), String.raw`[\w-][\w.-]{15,}`].join('|')})`),
    )
    const replace = (piece: string): string | null | undefined => {
      if (passwords.includes(piece)) return this.#variable('password', piece)
      return piece !== value && looksRandom(piece)
        ? this.#placeholder({ name: '', value: piece, place: 'segment' }, use)
        : undefined
    }
    return pieces.map((piece) => replace(piece) ?? this.#literal(piece)).join('')
  }

  /** The placeholder for a part. Undefined if the value stays as it is, and null if it is omitted. */
  #placeholder(part: Part, use: Use): string | null | undefined {
    const { name, value, place } = part
    if (value === '' || value.toLowerCase().includes(this.#recording.marker.toLowerCase())) return undefined
    const mayBeId = place === 'segment' || isIdName(name) || /^p(ost)?$/.test(name)
    if (use.sequence === 'read' && mayBeId && this.#choices.read!.id?.value === value) return '{id}'
    const [captured] =
      Object.entries(this.#project.values).find(
        ([, projectValue]) => projectValue === value && (mayBeId || isToken(part)),
      ) ?? []
    if (captured !== undefined) return `{${captured}}`
    if (isPasswordName(name) && place !== 'segment' && !isPlaceholder(value)) return this.#variable(name, value)
    if (this.#isTypedPassword(part, use)) return this.#variable('password', value)
    // Judge a path segment by its value alone. Its `name` is just the preceding segment, as in /session/create.
    if (isToken(place === 'segment' ? { name: '', value } : part)) return this.#token(part, use)
    if (this.#mayBeToken(part, use)) return this.#token(part, use)
    const isNumber = mayBeId && /^[1-9]\d*$/.test(value)
    const { write, completion = [], isFresh } = this.#choices
    return isNumber && isFresh && [write, ...completion].includes(use.exchange)
      ? this.#newNumber(part, use.exchange)
      : undefined
  }

  #isTypedPassword(part: Part, { exchange }: Use): boolean {
    const { value, place } = part
    if (!this.#inputs.passwords.includes(value)) return false
    if (!/^[a-z]+$/i.test(value) || isDistinctive(value)) return true
    // A password such as `admin` may also be a part of a path, or the user's name beside a field named `password`.
    const isInPath = place === 'segment' && exchange.path.includes(`/${value}`)
    return !isInPath && !bodyValuesOf(exchange).some((other) => other.value === value && isPasswordName(other.name))
  }

  /**
   * Whether a value that does not look like a token may still be one, mainly because an earlier response supplied it.
   */
  #mayBeToken(part: Part, { exchange }: Use): boolean {
    const { value, place } = part
    if (!/^\S{8,}$/.test(value)) return false
    const isCode = /^(?=.*\d)(?=.*[a-z])[\w.+=-]{12,}$/i.test(value)
    if (place === 'header' && isCode) return true
    // A Unix timestamp counts too, because a form's token may be a signature of the time at which the form was shown.
    const mayBeIssued = place === 'header' || (place === 'field' && (isCode || /^1\d{9}$/.test(value)))
    return this.#writeCorrelator.suppliersOf(part, exchange).some(({ exchange: supplier, source }) => {
      if (typeof source === 'string') return mayBeIssued || supplier === this.#login
      return 'cookie' in source || (mayBeIssued && !('regex' in source))
    })
  }

  /**
   * The placeholder for a new item's number. Of several equal numbers, only the last one in the path and a field with
   * the same name are the item's own.
   */
  #newNumber(part: Part, exchange: Exchange): string | undefined {
    const inPath = urlPartsOf(exchange.path).findLast(({ value, isSegment }) => isSegment && /^\d+$/.test(value))
    const isOwn =
      inPath === undefined ||
      /^_?id$/i.test(part.name) ||
      placeholderNameOf(part.name) === placeholderNameOf(inPath.name)
    if (!isOwn) return undefined
    const creator = this.#writeCorrelator.creatorOf(part, exchange)
    if (creator !== undefined) return this.#createdId(part, creator, exchange)
    const opener = this.#writeCorrelator.openerOf(part, exchange)
    return opener && this.#capture(part, opener, 'write')
  }

  /**
   * The placeholder for the ID of an item that the write creates. The ID of a parent stays as it is, so that the trial
   * reports that a new world lacks it.
   */
  #createdId(part: Part, creator: Supplier, user: Exchange): string | undefined {
    const isOwn = sends(creator.exchange, this.#recording.marker) || completesItem(user, part.value, creator.exchange)
    return isOwn ? this.#capture(part, creator, 'write') : undefined
  }

  #token(part: Part, { exchange, sequence }: Use): string | null | undefined {
    const isFresh = this.#choices.isFresh && sequence === 'write'
    const creator = (isFresh ? this.#writeCorrelator : this.#correlator).creatorOf(part, exchange)
    if (creator !== undefined) return isFresh ? this.#createdId(part, creator, exchange) : undefined
    if (isFresh && part.name !== 'authorization') {
      const recent = this.#writeCorrelator.suppliersOf(part, exchange)
      const latest = recent.find((candidate) => this.#steps.write.has(candidate.exchange)) ?? recent.at(-1)
      if (latest && this.#correlator.isLoggedIn(latest.exchange)) return this.#capture(part, latest, 'write')
    }
    const suppliers = this.#correlator.suppliersOf(part, exchange)
    const supplier = suppliers.find((candidate) => this.#steps.login.has(candidate.exchange)) ?? suppliers[0]
    return supplier === undefined ? this.#generated(part, sequence) : this.#capture(part, supplier, 'login')
  }

  /** Replaces a value that no response had, and that the client has therefore generated, or the user has typed. */
  #generated({ name, value, place }: Part, sequence: Use['sequence']): string | null | undefined {
    if (isCredentialName(name) && place !== 'segment') {
      if (this.#omits('unexplained')) return null
      this.#unexplained.add(name)
      return this.#variable(name, value)
    }
    if (this.#recording.scripts.some((script) => script.includes(value))) return undefined
    if (place !== 'segment' && this.#omits('generated')) return null
    if (place === 'header' && /request-?id|correlation|trace|idempoten/.test(name)) return this.#uuid(value)
    if (this.#choices.isFresh && sequence === 'write') {
      if (isUuid(value)) return this.#uuid(value)
      if (isIdName(name) || place === 'segment') return '{key}'
    }
    return value.length >= 16 || place === 'header' ? this.#variable(name, value) : undefined
  }

  #uuid(value: string): string {
    if (!this.#uuids.includes(value)) this.#uuids.push(value)
    const number = this.#uuids.indexOf(value) + 1
    return number === 1 ? '{uuid}' : `{uuid${number}}`
  }

  #capture({ name, value }: Part, { exchange, source }: Supplier, sequence: Sequence): string {
    const [known] =
      [...this.#captures].find(([, capture]) => capture.value === value && capture.sequence === sequence) ?? []
    if (known !== undefined) return `{${known}}`
    // The supplier may need tokens of its own.
    const request = this.#include(exchange, sequence)
    const chosen = unusedName(
      placeholderNameOf(name),
      (candidate) => this.#captures.has(candidate) || candidate in this.#project.values,
    )
    this.#captures.set(chosen, { value, sequence })
    if (isCredentialName(name)) this.#secrets.push(value)
    request.capture = { ...request.capture, [chosen]: escapeDollars(source) }
    return `{${chosen}}`
  }

  #variable(name: string, value: string): string {
    this.#secrets.push(value)
    return this.#publicVariable(name, value)
  }

  /** A variable for a value that the app may also show, such as the email address of a login. */
  #publicVariable(name: string, value: string): string {
    const all = { ...this.#project.variables, ...this.#variables }
    // Reuse a variable with the same value, but not a database's, whose password may be the same by chance.
    const isSame = (candidate: string): boolean =>
      all[candidate] === value &&
      (candidate in this.#variables ||
        (/pass|pwd|token|key|secret/i.test(candidate) && !databaseVariable.test(candidate)))
    const existing = Object.keys(all).find(isSame)
    const chosen =
      existing ?? unusedName(`APP_${placeholderNameOf(name).toUpperCase()}`, (candidate) => candidate in all)
    if (existing === undefined) this.#variables[chosen] = value
    return `\${${chosen}}`
  }
}

/** Removes the headers that several requests share, and returns them. */
function extractCommonHeaders(requests: readonly Request[]): Record<string, string> | undefined {
  const common = Object.entries(requests[0]!.headers ?? {}).filter(([name, value]) =>
    requests.every(({ headers }) => headers?.[name] === value),
  )
  if (requests.length < 2 || common.length === 0) return undefined
  for (const request of requests) {
    const own = Object.entries(request.headers!).filter(([name]) => !common.some(([shared]) => shared === name))
    if (own.length === 0) delete request.headers
    else request.headers = Object.fromEntries(own)
  }
  return Object.fromEntries(common)
}

export function draftWorkload(recording: Recording, project: Project, choices: Choices): Draft {
  return new Drafter(recording, project, choices).draft()
}
