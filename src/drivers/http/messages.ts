// Fills in request templates, and reads values from responses.
import { randomUUID } from 'node:crypto'
import { unescape } from 'node:querystring'
import { isDeepStrictEqual } from 'node:util'
import {
  type HttpTemplate,
  placeholder,
  type ResponsePattern,
  splitUrl,
  type Upload,
  uuidName,
  type ValueSource,
} from '#schema/load/http-template.ts'
import { selectValue } from '#util/html.ts'
import { mapStrings } from '#util/json-strings.ts'
import { parseJson } from '#util/parse-json.ts'
import type { HttpRequest, HttpResponse } from '../attempt.ts'
import type { Cookies } from './cookies.ts'
import { withKey } from './unique-file.ts'

/** The state of a login or an operation. */
export interface Scope {
  /** The values of the placeholders, by name. */
  readonly values: Map<string, string>
  readonly cookies: Cookies
}

/** Fills in the placeholders, and leaves unknown ones, which may belong to a query language. */
export function fill(
  text: string,
  { values }: Scope,
  escape: (value: string, offset: number) => string = String,
): string {
  return text.replaceAll(placeholder, (match, name: string, offset: number) => {
    if (uuidName.test(name) && !values.has(name)) values.set(name, randomUUID())
    return values.has(name) ? escape(values.get(name)!, offset) : match
  })
}

interface Body {
  readonly type: string
  readonly content: string | Buffer
}

const formType = 'application/x-www-form-urlencoded'

function listFields<Value>(fields: Readonly<Record<string, Value | Value[]>>): [name: string, value: Value][] {
  return Object.entries(fields).flatMap(([name, stated]) =>
    (Array.isArray(stated) ? stated : [stated]).map((value): [string, Value] => [name, value]),
  )
}

/** An update gets other contents than the write of its item. @param file the contents, as base64 */
function contentsOf(file: string, unique: boolean | undefined, { values }: Scope): Buffer {
  const contents = Buffer.from(file, 'base64')
  const key = values.get('update') ?? values.get('key')
  return unique && key !== undefined ? withKey(contents, key) : contents
}

/** Follows RFC 7578. `FormData` cannot be serialized synchronously. */
function encodeMultipart(fields: readonly (readonly [string, string | Upload])[], scope: Scope): Body {
  const boundary = randomUUID()
  const quote = (name: string): string => `"${name.replaceAll(/["\r\n]/g, (unit) => encodeURIComponent(unit))}"`
  const parts = fields.flatMap(([name, value]) => {
    const start = `--${boundary}\r\nContent-Disposition: form-data; name=${quote(name)}`
    if (typeof value === 'string') return [`${start}\r\n\r\n${value}\r\n`]
    const { filename, type = 'application/octet-stream', file, unique, text = '' } = value
    const content = file === undefined ? text : contentsOf(file, unique, scope)
    return [`${start}; filename=${quote(filename)}\r\nContent-Type: ${type}\r\n\r\n`, content, '\r\n']
  })
  const content = Buffer.concat([...parts, `--${boundary}--\r\n`].map((part) => Buffer.from(part)))
  return { type: `multipart/form-data; boundary=${boundary}`, content }
}

function renderBody({ json, ...template }: HttpTemplate, scope: Scope): Body | undefined {
  if (json !== undefined) {
    const content = fill(JSON.stringify(json), scope, (value) => JSON.stringify(value).slice(1, -1))
    return { type: 'application/json', content }
  }
  const { form, multipart, body } = mapStrings(template, (text) => fill(text, scope))
  if (form !== undefined) return { type: formType, content: new URLSearchParams(listFields(form)).toString() }
  if (multipart !== undefined) return encodeMultipart(listFields(multipart), scope)
  if (typeof body === 'object')
    return { type: 'application/octet-stream', content: contentsOf(body.file, body.unique, scope) }
  return body === undefined ? undefined : { type: formType, content: body }
}

export function renderRequest(template: HttpTemplate, scope: Scope): HttpRequest {
  const [base, path] = splitUrl(template.url)
  // A placeholder directly after the host is a whole path, such as that of a Location header.
  const filled = fill(path, scope, (value, offset) => (offset === 0 ? value : encodeURIComponent(value)))
  const url = new URL(`${fill(base, scope, (value) => encodeURIComponent(value))}/${filled.replace(/^\//, '')}`)
  const { origin, pathname, search, username, password } = url
  const body = renderBody(template, scope)
  const headers: Record<string, string> = body === undefined ? {} : { 'content-type': body.type }
  if (username !== '')
    headers['authorization'] = `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')}`
  for (const [name, value] of Object.entries(template.headers)) headers[name.toLowerCase()] = fill(value, scope)
  const cookie = [headers['cookie'], scope.cookies.headerFor(url)].filter(Boolean).join('; ')
  if (cookie !== '') headers['cookie'] = cookie
  return { origin, path: pathname + search, method: template.method, headers, body: body?.content ?? null }
}

/** The path and query of the Location header. Its host is often the app's public name. */
export function locationOf({ headers: { location }, url }: HttpResponse): string | undefined {
  const target = location === undefined ? null : URL.parse(location, url)
  return target === null ? undefined : target.pathname + target.search
}

/** The path and query to which a response redirects, if any. */
export function redirectTargetOf(response: HttpResponse): string | undefined {
  return response.status >= 300 && response.status < 400 ? locationOf(response) : undefined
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
  if ('selector' in source) return selectValue(source, response.body)
  const headers: HttpResponse['headers'] = { ...response.headers, location: locationOf(response) }
  const text = 'header' in source ? String(headers[source.header.toLowerCase()] ?? '') : response.body
  if (source.regex === undefined) return text
  const [match, group = match] = new RegExp(source.regex).exec(text) ?? []
  return group
}

export function matches(pattern: ResponsePattern, { status, body }: HttpResponse, scope: Scope): boolean {
  if (typeof pattern === 'number') return status === pattern
  // A pattern that only requires values to be absent must not match an error or a redirect, whose body always lacks
  // them.
  if (status >= 300 && Object.values(pattern).every((expected) => expected === null)) return false
  return Object.entries(mapStrings(pattern, (text) => fill(text, scope))).every(([pointer, expected]) => {
    const actual = valueAt(pointer, parseJson(body) ?? body.trim())
    return isDeepStrictEqual(actual, expected) || (expected === null && isDeepStrictEqual(actual, []))
  })
}

/**
 * Whether a JSON body reports an error, by the conventions of GraphQL, JSON-RPC and JSend, or by a flag such as `ok:
 * false`.
 */
export function reportsError(json: object): boolean {
  const { errors, error, ok, success, status } = json as Record<string, unknown>
  const isSet = (value: unknown): boolean => Boolean(value) && !['[]', '{}'].includes(JSON.stringify(value))
  return isSet(errors) || isSet(error) || ok === false || success === false || status === 'error' || status === 'fail'
}
