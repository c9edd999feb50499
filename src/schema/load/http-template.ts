// The requests of an HTTP workload. docs/reference/drivers.md describes each key.
import { z } from 'zod'
import { regularExpression } from '../journal/log-patterns.ts'

/** The values that a response's body must have, by JSON Pointer (RFC 6901). Null also matches a missing value or `[]`. */
const bodyCondition = z
  .record(z.string(), z.json(), {
    error: 'expected a condition such as { /state: SAVED }. To accept a 3xx status, write "redirect: PATH" instead',
  })
  .refine((values) => Object.keys(values).length > 0, 'expected at least one JSON Pointer')
  .refine((values) => Object.keys(values).every((key) => /^(\/|$)/.test(key)), 'expected JSON Pointers such as /status')
/** A response matches if it has one of the statuses, or meets one of the conditions. */
const responsePatterns = z.array(
  z.union([z.int().min(100).max(599), bodyCondition], {
    error: 'expected a status, or a condition such as { /code: BUSY }',
  }),
)
export type ResponsePattern = z.infer<typeof responsePatterns>[number]

/** The YAML reader supplies the text of an unquoted number or boolean, so editors must accept those too. */
export const scalar = z.string({ error: 'expected text' }).meta({ type: ['string', 'number', 'boolean'] })
export const texts = z.record(z.string(), scalar)
const pointer = z.string().regex(/^\//, 'expected a JSON Pointer such as /id')

const valueSource = z.union(
  [
    pointer,
    z.strictObject({
      header: z.string().describe('The name of a header.'),
      regex: regularExpression.optional().describe('Selects its first group from the header.'),
    }),
    z.strictObject({ cookie: z.string().describe('The name of a cookie.') }),
    z.strictObject({
      selector: z.string().min(1).describe('A CSS selector. The first matching element counts.'),
      attribute: z.string().optional().describe('The attribute with the value. Default: `value` or `content`.'),
    }),
    z.strictObject({ regex: regularExpression.describe('Selects its first group from the body.') }),
  ],
  {
    error:
      'expected a JSON Pointer such as /id, { header: NAME }, { cookie: NAME }, { selector: CSS } or { regex: PATTERN }',
  },
)
export type ValueSource = z.infer<typeof valueSource>

/** A load client cannot read this machine's files, so its templates have the contents instead, as base64. */
const file = z.string().describe('The path of a file to send, relative to the topology.')
const unique = z
  .boolean()
  .optional()
  .describe('Adds the key to the contents of `file`, because an app may store identical files once.')
const upload = z
  .strictObject({
    filename: z.string().describe('The name under which the file is uploaded.'),
    type: z.string().optional().describe('The media type. Default: `application/octet-stream`.'),
    file: file.optional(),
    unique,
    text: z.string().optional().describe('The contents, instead of `file`. They may have placeholders.'),
  })
  .refine(({ file: path, text }) => path === undefined || text === undefined, 'expected either file or text')
  .refine((stated) => !stated.unique || stated.file !== undefined, 'expected a file. Put {key} in a text instead')
export type Upload = z.infer<typeof upload>

const fieldsOf = <Value>(value: z.ZodType<Value>, error: string) =>
  z.record(z.string(), z.union([value, z.array(value)], { error }))

export const requestShape = {
  headers: texts.default({}).describe('The headers of this request.'),
  json: z.json().optional().describe('A JSON body.'),
  form: fieldsOf(scalar, 'expected text, or a list of texts')
    .optional()
    .describe('The fields of a form. A list repeats its field.'),
  multipart: fieldsOf(
    z.union([scalar, upload]),
    'expected text, or an upload such as { filename: a.png, file: ./a.png }',
  )
    .optional()
    .describe('The fields and files of a form that is sent as `multipart/form-data`.'),
  body: z
    .union([z.string(), z.strictObject({ file, unique })], { error: 'expected text, or { file: PATH }' })
    .optional()
    .describe('A body of any other type.'),
  ok: bodyCondition
    .optional()
    .describe(
      'A 2xx response is successful if it meets this condition. By default, its body must not report an error.',
    ),
  contains: z.string().min(1).optional().describe('A text that the body of a 2xx response must contain.'),
  lacks: z
    .union([z.string().min(1), z.array(z.string().min(1))], { error: 'expected a text, or a list of texts' })
    .transform((stated) => [stated].flat())
    .optional()
    .describe('A text, or several, that the body of a 2xx response must not contain.'),
  redirect: regularExpression
    .optional()
    .describe('If set, the only successful response is a redirect whose whole path and query match.'),
  capture: z.record(z.string(), valueSource).optional().describe('Defines placeholders for the later requests.'),
}
export const writeShape = {
  id: valueSource.optional().describe('The place of `{id}` in the response, such as `/id`.'),
  failed: responsePatterns.optional().describe('The responses that guarantee that this request had no effect.'),
}
export const readShape = {
  absent: responsePatterns.optional().describe('The responses that mean that the key is absent.'),
  found: bodyCondition
    .optional()
    .describe('The key is present if the last response meets this condition, or by default contains it.'),
  value: pointer.optional().describe('The place of the written `{value}` in the response.'),
}

export const httpTemplate = z.object({
  method: z.enum(['GET', 'POST', 'PUT', 'PATCH', 'DELETE']),
  url: z.string(),
  ...requestShape,
  ...writeShape,
  ...readShape,
  /** In ms. */
  'max-latency': z.number().optional(),
  /** In ms. The lag that a read may have. */
  within: z.number().optional(),
})
export type HttpTemplate = z.infer<typeof httpTemplate>

/** Whether a request of a write may have an effect. */
export const mayWrite = (step: HttpTemplate): boolean => step.method !== 'GET' || JSON.stringify(step).includes('{key}')

/** A request of an HTTP workload. */
export interface RequestFacts {
  readonly name: string
  /** The request's latency limit during the faults of a resilience map. */
  readonly maxLatencyMs?: number | undefined
}

/** Whether a request measures availability only, as `check` and those under `requests` do. */
export const isNamedRequest = (name: string | undefined): boolean => ![undefined, 'write', 'read'].includes(name)

/**
 * Whether the workload sends several requests in round-robin order. With only a write and a read, it chooses at random.
 */
export function isMix(requests: readonly RequestFacts[] = []): boolean {
  return requests.length > 1 && requests.some(({ name }) => isNamedRequest(name))
}

export const httpAccess = z.object({
  /** The placeholders that the topology's `setup` has captured. */
  values: texts.optional(),
  login: z.array(httpTemplate).optional(),
  /** Options of `tls.connect`. */
  tls: z
    .object({ ca: z.string(), cert: z.string(), key: z.string(), rejectUnauthorized: z.boolean() })
    .partial({ ca: true, cert: true, key: true })
    .optional(),
})
export type HttpAccess = z.infer<typeof httpAccess>

export const placeholder = /\{(\w+)\}/g
/** The placeholders `uuid`, `uuid2` and so on, each of which is one random UUID in a whole sequence of requests. */
export const uuidName = /^uuid\d*$/

/**
 * Splits a URL template into its origin and its path. The origin ends before any placeholder, so that a value captured
 * from a response cannot choose the host of a request.
 */
export function splitUrl(url: string): readonly [origin: string, path: string] {
  const [origin = ''] = /^https?:\/\/(?:[^/?#\\]*@)?[^/?#\\{]*/.exec(url) ?? []
  return [origin, url.slice(origin.length)]
}

/** The parts of an HTTP response that error messages need. */
export const responseSummary = z.object({
  /** The method and the URL. */
  request: z.string(),
  status: z.int(),
  location: z.string().optional(),
  body: z.string(),
})
export type ResponseSummary = z.infer<typeof responseSummary>
