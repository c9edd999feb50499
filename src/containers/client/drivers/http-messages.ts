// Fills in request templates, and reads values from responses.
import { unescape } from 'node:querystring'
import { isDeepStrictEqual } from 'node:util'
import {
  type HttpTemplate,
  placeholder,
  type ResponsePattern,
  splitUrl,
  type ValueSource,
} from '#schema/load/http-template.ts'
import { mapStrings } from '#util/json-strings.ts'
import { parseJson } from '#util/parse-json.ts'
import type { HttpRequest, HttpResponse } from './attempt.ts'
import type { Cookies } from './cookies.ts'

/** The state of a login or an operation. */
export interface Scope {
  /** The values of the placeholders, by name. */
  readonly values: Map<string, string>
  readonly cookies: Cookies
}

/** Leaves unknown placeholders, which may belong to a query language. */
export function fill(
  text: string,
  { values }: Scope,
  escape: (value: string, offset: number) => string = String,
): string {
  return text.replaceAll(placeholder, (match, name: string, offset: number) =>
    values.has(name) ? escape(values.get(name)!, offset) : match,
  )
}

export function renderRequest(template: HttpTemplate, scope: Scope): HttpRequest {
  const [base, path] = splitUrl(template.url)
  // A placeholder directly after the host is a whole path, such as that of a Location header.
  const filled = fill(path, scope, (value, offset) => (offset === 0 ? value : encodeURIComponent(value)))
  const url = new URL(`${fill(base, scope, (value) => encodeURIComponent(value))}/${filled.replace(/^\//, '')}`)
  const { origin, pathname, search, username, password } = url
  const { form, headers: stated, body: raw = null } = mapStrings(template, (text) => fill(text, scope))
  let body = form === undefined ? raw : new URLSearchParams(form).toString()
  const headers: Record<string, string> = body === null ? {} : { 'content-type': 'application/x-www-form-urlencoded' }
  if (template.json !== undefined) {
    body = fill(JSON.stringify(template.json), scope, (value) => JSON.stringify(value).slice(1, -1))
    headers['content-type'] = 'application/json'
  }
  if (username !== '')
    headers['authorization'] = `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')}`
  const cookie = scope.cookies.headerFor(url)
  if (cookie !== '') headers['cookie'] = cookie
  for (const [name, value] of Object.entries(stated)) headers[name.toLowerCase()] = value
  return { origin, path: pathname + search, method: template.method, headers, body }
}

/** The path and query of the Location header. Its host is often the app's public name. */
export function locationOf({ headers: { location }, url }: HttpResponse): string | undefined {
  const target = location === undefined ? null : URL.parse(location, url)
  return target === null ? undefined : target.pathname + target.search
}

/** Evaluates a JSON Pointer (RFC 6901). */
export function valueAt(pointer: string, json: unknown): unknown {
  let value = json
  for (const token of pointer.split('/').slice(1))
    value = (value as Record<string, unknown> | null)?.[token.replaceAll('~1', '/').replaceAll('~0', '~')]
  return value ?? null
}

export function extract(source: ValueSource, response: HttpResponse, { cookies }: Scope): string | undefined {
  if (typeof source === 'string') {
    // Numbers keep their source text, because a 64-bit ID does not fit a double.
    const json = parseJson(response.body, (_key, item, context) => (typeof item === 'number' ? context?.source : item))
    const value = valueAt(source, json)
    return typeof value === 'string' ? value : undefined
  }
  if ('cookie' in source) return unescape(cookies.get(source.cookie) ?? '')
  const headers: HttpResponse['headers'] = { ...response.headers, location: locationOf(response) }
  const text = 'header' in source ? String(headers[source.header.toLowerCase()] ?? '') : response.body
  if (source.regex === undefined) return text
  const [match, group = match] = new RegExp(source.regex).exec(text) ?? []
  return group
}

export function matches(pattern: ResponsePattern, { status, body }: HttpResponse, scope: Scope): boolean {
  if (typeof pattern === 'number') return status === pattern
  // Every error page lacks the values.
  if (status >= 300 && Object.values(pattern).every((expected) => expected === null)) return false
  return Object.entries(mapStrings(pattern, (text) => fill(text, scope))).every(([pointer, expected]) => {
    const actual = valueAt(pointer, parseJson(body) ?? body.trim())
    return isDeepStrictEqual(actual, expected) || (expected === null && isDeepStrictEqual(actual, []))
  })
}

/** The conventions of GraphQL, JSON-RPC and JSend, and the flags that many other APIs use. */
export function reportsError(json: object): boolean {
  const { errors, error, ok, success, status } = json as Record<string, unknown>
  const isSet = (value: unknown): boolean => Boolean(value) && !['[]', '{}'].includes(JSON.stringify(value))
  return isSet(errors) || isSet(error) || ok === false || success === false || status === 'error' || status === 'fail'
}

/** Formats a request or a response for `try-workload`. */
export function formatMessage(firstLine: string, { headers, body }: HttpRequest | HttpResponse): string {
  const lines = Object.entries(headers)
    .filter(([name]) => !['date', 'server', 'connection', 'keep-alive', 'content-length'].includes(name))
    .map(([name, value]) => `${name}: ${String(value)}`)
  return [firstLine, ...lines, String(body ?? '')].join('\n')
}
