// Translates one recorded request into a template. The draft decides what replaces each of its values.
import { isUtf8 } from 'node:buffer'
import { extname } from 'node:path'
import { hasCommentFormat, withKey } from '#drivers/http/unique-file.ts'
import { placeholder, type ValueSource } from '#schema/load/http-template.ts'
import { escapeDollars } from '#util/json-strings.ts'
import { parseJson } from '#util/parse-json.ts'
import { redirectPattern } from '#compose/start/trial.ts'
import {
  type Exchange,
  mapUrlParts,
  type Markers,
  type NamedValue,
  type RecordedFile,
  redirectOf,
  urlPartsOf,
} from './exchange.ts'
import { acceptsKey, isFileBody } from './unique-uploads.ts'
import { escapePattern, isToken, looksRandom } from './values.ts'

/** The parts of a browser's requests that most apps do not need. `exact-files` is the size and checksum of an upload. */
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
  'exact-files',
] as const
export type Omission = (typeof omissions)[number]

/** A request as it is written in a topology. */
export type Request = Record<string, unknown> & {
  headers?: Record<string, string>
  capture?: Record<string, ValueSource>
}

export interface Part extends NamedValue {
  readonly place: 'segment' | 'header' | 'field'
}

export interface Rules {
  readonly markers: Markers
  omits(omission: Omission): boolean
  /** The text that replaces a part; undefined if the part is omitted. */
  text(part: Part): string | undefined
  /** The placeholder for a whole part, if it has one. */
  placeholder(part: Part): string | null | undefined
  /** The variable that replaces a secret. */
  variable(name: string, value: string): string
  /** The value of the Cookie header. */
  scriptCookies(): string
  storeUpload(content: Buffer, extension: string): string
  /** Whether an uploaded file may get contents of its own in each write. */
  mayVary(content: Buffer): boolean
}

/** A load client sets these headers itself, or they only concern a browser's cache and policies. */
const ignoredHeader =
  /^(:|sec-|if-|accept-|proxy-|x-forwarded-for|(host|cookie|connection|content-(length|type)|cache-control|pragma|priority|dnt|te|expect|upgrade-insecure-requests|keep-alive|transfer-encoding|purpose|baggage|sentry-trace|traceparent)$)/
const maxInlineLength = 500
/** Marks a JSON number that must be sent as text, because it is a placeholder or does not fit a double. */
const unquoted = '\u0001'

const titleCase = (name: string): string => name.replaceAll(/\b[a-z]/g, (letter) => letter.toUpperCase())

/** The template for a text in which only the markers vary. */
export function literal(text: string, { marker, editMarker }: Markers): string {
  return escapeDollars(text)
    .replaceAll(new RegExp(escapePattern(marker), 'gi'), '{key}')
    .replaceAll(new RegExp(escapePattern(editMarker), 'gi'), '{update}')
}

export const hasMarker = (text: string, markers: Markers): boolean => literal(text, markers) !== escapeDollars(text)

export class Translator {
  readonly #exchange: Exchange
  readonly #rules: Rules

  constructor(exchange: Exchange, rules: Rules) {
    this.#exchange = exchange
    this.#rules = rules
  }

  translate(): Request {
    const exchange = this.#exchange
    const target = redirectOf(exchange)
    const url = this.#url()
    const { type, ...body } = this.#body()
    const headers = this.#headers()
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
    const isVariable = (part: NamedValue): boolean => isToken(part) || hasMarker(part.value, this.#rules.markers)
    return mapUrlParts(path, (part, encoded) => (isVariable(part) ? '***' : encoded))
  }

  translatePath(): string {
    return mapUrlParts(this.#exchange.path, (part, encoded, isSegment) => {
      const replaced = this.#rules.text({ ...part, place: isSegment ? 'segment' : 'field' })
      if (replaced === escapeDollars(part.value)) return escapeDollars(encoded)
      return replaced?.replaceAll(/\$\{\w+\}|\{\w+\}|([^{$]+)/g, (all, plain?: string) =>
        plain ? encodeURIComponent(plain) : all,
      )
    })
  }

  #url(): string {
    const { origin, headers } = this.#exchange
    const mapped = this.translatePath()
    const [, credentials] = /^Basic (.+)/i.exec(headers['authorization'] ?? '') ?? []
    if (credentials === undefined) return origin + mapped
    const [user = '', ...rest] = Buffer.from(credentials, 'base64').toString().split(':')
    const name = looksRandom(user) ? this.#rules.variable('token', user) : encodeURIComponent(user)
    const password = rest.join(':') && this.#rules.variable('password', rest.join(':'))
    return origin.replace('//', () => `//${name}:${password}@`) + mapped
  }

  #headers(): Record<string, string> {
    const { origin, headers: sent } = this.#exchange
    const stated: Record<string, string | undefined> = {}
    if (sent['host'] !== new URL(origin).host && !this.#rules.omits('host')) stated['host'] = sent['host']
    for (const [name, value] of Object.entries(sent))
      if (!ignoredHeader.test(name)) stated[name] = this.#header({ name, value, place: 'header' })
    if (!this.#rules.omits('agent')) stated['cookie'] = this.#rules.scriptCookies()
    const kept = Object.entries(stated).flatMap(([name, value]) => (value ? [[titleCase(name), value] as const] : []))
    return Object.fromEntries(kept)
  }

  #header(part: Part): string | undefined {
    const { name, value } = part
    if (name === 'origin' || name === 'referer') {
      const url = URL.parse(value)
      if (url === null || this.#rules.omits('origin')) return undefined
      const isPlain = !urlPartsOf(url.pathname).some(isToken) && !hasMarker(url.pathname, this.#rules.markers)
      const origin = this.#rules.omits('host') ? this.#exchange.origin : url.origin
      return name === 'origin' ? origin : origin + (isPlain ? escapeDollars(url.pathname) : '/')
    }
    if (name === 'x-forwarded-proto') return this.#rules.omits('host') ? undefined : value
    if (name === 'user-agent') return this.#rules.omits('agent') ? undefined : 'Mozilla/5.0'
    if (name === 'accept') {
      const [preferred] = value.split(',')
      const isOfBrowser = /^(text\/html|image\/)/.test(value)
      return preferred === '*/*' || (isOfBrowser && this.#rules.omits('agent')) ? undefined : preferred
    }
    const [, scheme = '', token = value] = (name === 'authorization' && /^(\w+ )(\S+)$/.exec(value)) || []
    if (/^basic/i.test(scheme)) return undefined
    const replaced = this.#rules.text({ ...part, value: token })
    return replaced && scheme + replaced
  }

  #body(): { readonly type?: string | undefined } & Record<string, unknown> {
    const { body, fields, headers } = this.#exchange
    const type = headers['content-type']
    if (fields !== undefined) return { [type!.includes('multipart') ? 'multipart' : 'form']: this.#fields() }
    if (body.length === 0) return {}
    const file = { filename: this.#exchange.path, type: type ?? '', content: body }
    if (!isUtf8(body) || (hasCommentFormat(body) && !hasMarker(String(body), this.#rules.markers)))
      return { type, body: this.#storedFile(file, '.bin') }
    const text = body.toString()
    if (!/^\s*[[{]/.test(text) || parseJson(text) === null) {
      const template = this.#rules.text({ name: '', value: text, place: 'segment' })
      return { type, body: template && isFileBody(this.#exchange) ? this.#inlineFile(file, template) : template }
    }
    const json = parseJson(text, (name, item, context) => this.#member(name, item, context?.source)) ?? {}
    const serialized = JSON.stringify(json)
    const withNumbers = serialized.replaceAll(/"\\u0001([^"]*)"/g, '$1')
    if (withNumbers !== serialized) return { type, body: withNumbers }
    return { type: type?.startsWith('application/json') ? undefined : type, json }
  }

  #member(name: string, item: unknown, source: string | undefined): unknown {
    // Treat an element of an array like a segment of a path, because neither can be omitted.
    const place = /^\d*$/.test(name) ? 'segment' : 'field'
    const isEmpty = item === null || (Array.isArray(item) && item.length === 0)
    if (isEmpty && place === 'field' && this.#rules.omits('empty')) return undefined
    if (typeof item === 'string') return this.#rules.text({ name, value: item, place })
    if (typeof item !== 'number') return item
    const replaced = this.#rules.placeholder({ name, value: source!, place: 'field' })
    if (replaced) return unquoted + replaced
    return Math.abs(item) > Number.MAX_SAFE_INTEGER ? unquoted + source! : item
  }

  #fields(): Record<string, unknown> {
    const translated = this.#exchange.fields!.flatMap(([name, value]) => {
      const stated = typeof value === 'string' ? this.#rules.text({ name, value, place: 'field' }) : this.#upload(value)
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

  #upload(file: RecordedFile): object | undefined {
    const { filename, type, content } = file
    if (filename === '' && this.#rules.omits('empty')) return undefined
    const named = { filename: literal(filename, this.#rules.markers), type }
    const text = content.toString()
    const isShortText = text.length <= maxInlineLength && !hasCommentFormat(content)
    const isInline = isUtf8(content) && (isShortText || hasMarker(text, this.#rules.markers))
    return isInline
      ? { ...named, text: this.#inlineFile(file, literal(text, this.#rules.markers)) }
      : { ...named, ...this.#storedFile(file, extname(filename)) }
  }

  #getsKey(file: RecordedFile): boolean {
    return acceptsKey(file) && this.#rules.mayVary(file.content)
  }

  #inlineFile(file: RecordedFile, template: string): string {
    if (template.includes('{key}') || !this.#getsKey(file)) return template
    return withKey(Buffer.from(template), '{key}').toString()
  }

  #storedFile(file: RecordedFile, extension: string): object {
    return { file: this.#rules.storeUpload(file.content, extension), unique: this.#getsKey(file) || undefined }
  }
}

/** Removes the headers that several requests share, and returns them. */
export function extractCommonHeaders(requests: readonly Request[]): Record<string, string> | undefined {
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

export const placeholdersIn = (value: unknown): readonly string[] =>
  [...JSON.stringify(value).matchAll(placeholder)].map(([, name]) => name!)

/** Removes the captures that nothing uses, and the GET requests that were sent only for those. */
export function withoutUnusedCaptures(steps: readonly Request[], workload: unknown): readonly Request[] {
  const used = new Set(placeholdersIn(workload))
  const kept: Request[] = []
  for (const { capture, ...request } of steps.toReversed()) {
    const needed = Object.entries(capture ?? {}).filter(([name]) => used.has(name))
    if (needed.length === 0 && capture !== undefined && 'get' in request) continue
    kept.unshift(needed.length === 0 ? request : { ...request, capture: Object.fromEntries(needed) })
    for (const name of placeholdersIn(request)) used.add(name)
  }
  return kept
}
