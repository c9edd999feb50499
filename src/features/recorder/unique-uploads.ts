// Decides which uploaded files get the key of each write, because an app may store identical files once.
import { isUtf8 } from 'node:buffer'
import { hash } from 'node:crypto'
import { hasCommentFormat, isMarkup } from '#drivers/http/unique-file.ts'
import { memoize } from '#util/memoize.ts'
import { parseJson } from '#util/parse-json.ts'
import {
  bodyValuesOf,
  type Exchange,
  isBinary,
  type RecordedFile,
  type Recording,
  sends,
  urlPartsOf,
} from './exchange.ts'

const plainExtensions = new Set(['txt', 'text', 'log', 'md'])

/** Whether a body in text form is a file, as opposed to a command or a field. */
export function isFileBody({ method, headers }: Exchange): boolean {
  const type = headers['content-type'] ?? ''
  return !type.includes('form') && (isBinary(type) || (method === 'PUT' && type.startsWith('text/plain')))
}

/** False for a text whose format a further line would break, such as JSON or CSV. @param file its name may be a URL */
export function acceptsKey({ filename, type, content }: RecordedFile): boolean {
  if (content.length === 0) return false
  if (!isUtf8(content) || hasCommentFormat(content) || isMarkup(content)) return true
  const extension = filename.match(/(?<=\.)\w+(?=$|[?&])/g)?.at(-1)
  if (extension !== undefined) return plainExtensions.has(extension.toLowerCase())
  return !/csv|json/.test(type) && parseJson(content.toString()) === null
}

/** Whether a request states the file's size or checksum, which the app may verify. */
function isDescribed(file: Buffer, { exchanges }: Recording): boolean {
  const checksums = ['md5', 'sha1', 'sha256'].flatMap((name) => [hash(name, file), hash(name, file, 'base64')])
  function describes(exchange: Exchange): boolean {
    const { 'content-length': _, ...headers } = exchange.headers
    const parts = [...urlPartsOf(exchange.path), ...bodyValuesOf(exchange)].map(({ value }) => value)
    const hasSize = [...parts, ...Object.values(headers)].includes(String(file.length))
    return hasSize || 'content-range' in headers || checksums.some((checksum) => sends(exchange, checksum))
  }
  return exchanges.some((exchange) => exchange.method !== 'GET' && describes(exchange))
}

const safetyTestOf = memoize((recording: Recording) =>
  memoize((file: Buffer): boolean => hasCommentFormat(file) && !isDescribed(file, recording)),
)

/**
 * Whether a file varies from the first draft on, as it must in an app that refuses duplicates. Any other file varies
 * only if the trial then still passes.
 */
export const variesSafely = (file: Buffer, recording: Recording): boolean => safetyTestOf(recording)(file)
