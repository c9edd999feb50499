// A recorded request with its response. It has passwords, cookies and tokens, and so is never printed.
import { isUtf8 } from 'node:buffer'
import { unescape } from 'node:querystring'
import { redirectTargetOf } from '#drivers/http/messages.ts'
import type { HttpResponse } from '#drivers/attempt.ts'
import { maxResponseBytes } from '#util/attempt.ts'
import { stringsIn } from '#util/json-strings.ts'
import { parseJson } from '#util/parse-json.ts'
import { memoize } from '#util/memoize.ts'

export interface RecordedFile {
  readonly filename: string
  readonly type: string
  readonly content: Buffer
}

export type Field = readonly [name: string, value: string | RecordedFile]

export interface Exchange {
  readonly method: string
  /** The service's address in the world, such as `http://app:8080`. */
  readonly origin: string
  /** The path, including the query. */
  readonly path: string
  /** The headers as the app received them, with names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
  /** Set if the body is a form. */
  readonly fields?: readonly Field[] | undefined
  readonly response: HttpResponse
}

export interface Markers {
  /** The text with which the user created an item. It becomes `{key}`. */
  readonly marker: string
  /** The text that the user saved in an edit of that item. It becomes `{update}`. */
  readonly editMarker: string
}

export interface Recording extends Markers {
  /** The requests, in the order in which they were sent. */
  readonly exchanges: readonly Exchange[]
  /** The app's JavaScript files. A value that they contain is a public constant. */
  readonly scripts: readonly string[]
  /** The values of the password inputs, if a browser has reported them. */
  readonly typedPasswords: readonly string[]
  readonly hasWebSocket: boolean
  /** What the visit has stored. Absent if it was made elsewhere. */
  readonly stored?: StoredChanges | undefined
}

/** The result of a visit, or of its replay. A place is a table or a volume, such as `db:orders` or `app:/uploads`. */
export interface StoredChanges {
  /** The places that have changed. */
  readonly changed: readonly string[]
  /** For each table, those of the visit's texts that it contains. */
  readonly texts: Readonly<Record<string, readonly string[]>>
  /** The digests of the files in all volumes and containers. */
  readonly files: readonly string[]
  /** The services whose data cannot be listed. */
  readonly unlisted: readonly string[]
}

/**
 * The maximum length of a script to keep, in characters. A longer one is a bundle, which has no per-session settings.
 */
const maxSettingsLength = 10_000

export const isScript = (mediaType: string): boolean => mediaType.includes('script')

/** The recording has no contents of such a response. */
export const isBinary = (mediaType: string): boolean =>
  mediaType.startsWith('image/') || !/text|json|xml|script|^$/.test(mediaType)

export const isDownload = ({ response: { headers } }: Exchange): boolean =>
  isBinary(headers['content-type'] ?? '') || headers['content-disposition'] !== undefined

/**
 * Stylesheets, fonts and bundles carry no value that a later request needs, and a load client cannot read a response
 * that is too large.
 */
export function isWorthKeeping(method: string, mediaType: string, length: number): boolean {
  if (method !== 'GET') return true
  if (isScript(mediaType)) return length <= maxSettingsLength
  return length <= maxResponseBytes && !/css|wasm|font|event-stream/.test(mediaType)
}

/** The part of a response that is searched. */
export function searchedTextOf(mediaType: string, content: Buffer | string): string {
  return isBinary(mediaType) || content.length > maxResponseBytes ? '' : content.toString()
}

/** Parses the fields of a form. Undefined unless the body is a valid form. */
export async function parseFields(body: Buffer, type = ''): Promise<readonly Field[] | undefined> {
  // By default, curl sends JSON and plain text with the media type of a form.
  const isOtherText = /^\s*[[{]/.test(body.toString('latin1', 0, 20)) || (body.length > 0 && !body.includes('='))
  if (!type.includes('form') || isOtherText) return undefined
  const message = new Response(new Uint8Array(body), { headers: { 'content-type': type } })
  const form = await message.formData().catch(() => undefined)
  if (form === undefined) return undefined
  return Array.fromAsync(form, async ([name, value]): Promise<Field> => {
    if (typeof value === 'string') return [name, value]
    return [name, { filename: value.name, type: value.type, content: Buffer.from(await value.arrayBuffer()) }]
  })
}

export const pathOnly = ({ path }: Exchange): string => path.split('?')[0]!

/** Shortens each segment that may be a token. */
export const withoutTokens = (path: string): string => path.replaceAll(/(?<=\/)(?=[^/]*\d)[^/]{20,}/g, '…')

/** Describes a request without its query, which may contain a token. */
export const describeExchange = (exchange: Exchange): string =>
  `${exchange.method} ${withoutTokens(pathOnly(exchange))}`

export interface NamedValue {
  /** The name of a field or a parameter. A segment of a path has that of the preceding segment. */
  readonly name: string
  readonly value: string
}

export const decodeParameter = (text: string): string => unescape(text.replaceAll('+', ' '))

/** Applies `change` to each segment of the path and to each value in the query. Undefined removes a parameter. */
export function mapUrlParts(
  path: string,
  change: (part: NamedValue, encoded: string, isSegment: boolean) => string | undefined,
): string {
  const [pathname = '', ...rest] = path.split('?')
  const mapSegments = (text: string): string =>
    text
      .split('/')
      .map((encoded, index, all) => change({ name: all[index - 1] ?? '', value: unescape(encoded) }, encoded, true))
      .map((changed, index) => changed ?? text.split('/')[index])
      .join('/')
  const parameters = (rest.length === 0 ? [] : rest.join('?').split('&')).flatMap((parameter) => {
    const [, name, encoded] = /^([^=]*)=(.*)$/.exec(parameter) ?? []
    if (name === undefined || encoded === undefined) return [parameter]
    const value = decodeParameter(encoded)
    // Treat a parameter that looks like a path as one. Some apps pass their route that way, as in index.php?r=/posts/1.
    if (/^\/[\w/.-]*$/.test(value)) return [`${name}=${mapSegments(value)}`]
    const changed = change({ name: decodeParameter(name), value }, encoded, false)
    return changed === undefined ? [] : [`${name}=${changed}`]
  })
  return mapSegments(pathname) + (parameters.length === 0 ? '' : `?${parameters.join('&')}`)
}

export function urlPartsOf(path: string): readonly (NamedValue & { readonly isSegment: boolean })[] {
  const parts: (NamedValue & { isSegment: boolean })[] = []
  mapUrlParts(path, (part, encoded, isSegment) => {
    parts.push({ ...part, isSegment })
    return encoded
  })
  return parts
}

/** Lists the values in a JSON text. Numbers are returned as their source text. */
export function jsonValuesOf(text: string): readonly (NamedValue & { readonly pointer: string })[] {
  const json = parseJson(text, (_key, item, context) => (typeof item === 'number' ? context?.source : item))
  return stringsIn(json).map(({ text: value, path }) => ({
    name: path.findLast((key) => typeof key === 'string') ?? '',
    value,
    pointer: path.map((key) => `/${String(key).replaceAll('~', '~0').replaceAll('/', '~1')}`).join(''),
  }))
}

export const bodyValuesOf = memoize(
  ({ fields, body }: Exchange): readonly (NamedValue & { readonly pointer?: string })[] => {
    if (fields === undefined) return jsonValuesOf(body.toString())
    return fields.map(([name, value]) => ({ name, value: typeof value === 'string' ? value : value.filename }))
  },
)

const sentTextsOf = memoize((exchange: Exchange): readonly string[] => {
  const { referer: _, cookie: __, ...headers } = exchange.headers
  const decoded = [...urlPartsOf(exchange.path), ...bodyValuesOf(exchange)].map(({ value }) => value)
  const files = exchange.fields?.flatMap(([, value]) => (typeof value === 'string' ? [] : [value.content])) ?? []
  // A template cannot put a key into binary data.
  const contents = [exchange.body, ...files].filter((content) => isUtf8(content)).map(String)
  return [exchange.path, ...contents, ...Object.values(headers), ...decoded].map((text) => text.toLowerCase())
})

/** Whether the request has the text in its URL, its body or a header that the page has chosen. Case is ignored. */
export function sends(exchange: Exchange, text: string): boolean {
  return sentTextsOf(exchange).some((sent) => sent.includes(text.toLowerCase()))
}

export const sendsMarker = (exchange: Exchange, { marker, editMarker }: Markers): boolean =>
  sends(exchange, marker) || sends(exchange, editMarker)

const readingProcedure = /[.:](list|info|get|search)$|\/(get|list|fetch|load)[A-Z_]\w*$|\/(search|query)$/

/** Whether the request only reads. GraphQL and remote procedure calls send their queries by POST. */
export function isReading(exchange: Exchange): boolean {
  const { method } = exchange
  if (method !== 'POST') return method === 'GET'
  if (readingProcedure.test(pathOnly(exchange))) return true
  const query = bodyValuesOf(exchange).find(({ pointer }) => pointer === '/query')
  return query !== undefined && /^\s*(query\b|\{)/.test(query.value)
}

/** The path and query to which the response redirects. */
export function redirectOf({ response }: Exchange): string | undefined {
  return redirectTargetOf(response)
}

/** Whether a template can send the request, and accept its response. */
export function isReplayable({ method, response: { status } }: Exchange): boolean {
  const isAccepted = (status >= 200 && status < 300) || status === 302 || status === 303
  return isAccepted && ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'].includes(method)
}

export const isPage = ({ method, response }: Exchange): boolean =>
  method === 'GET' && response.status === 200 && String(response.headers['content-type']).includes('html')

function parseCookie(pair: string): NamedValue {
  const [, name = '', value = ''] = /^\s*([^=]*)=([^;]*)/.exec(pair) ?? []
  return { name, value: unescape(value) }
}

export const cookiesSentBy = ({ headers }: Exchange): readonly NamedValue[] =>
  headers['cookie']?.split(';').map(parseCookie) ?? []

export const cookiesSetBy = ({ response }: Exchange): readonly NamedValue[] =>
  [response.headers['set-cookie'] ?? []].flat().map(parseCookie)
