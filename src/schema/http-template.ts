// The requests of an HTTP workload. docs/reference/drivers.md describes each key.
import { z } from 'zod'
import { regularExpression } from './log-patterns.ts'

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

export const scalar = z.union([z.string(), z.number(), z.boolean()], { error: 'expected text' }).transform(String)
export const texts = z.record(z.string(), scalar)
const pointer = z.string().startsWith('/', 'expected a JSON Pointer such as /id')

/** `regex` selects its first group from the header, or from the body. */
const valueSource = z.union(
  [
    pointer,
    z.strictObject({ header: z.string(), regex: regularExpression.optional() }),
    z.strictObject({ cookie: z.string() }),
    z.strictObject({ regex: regularExpression }),
  ],
  { error: 'expected a JSON Pointer such as /id, { header: NAME }, { cookie: NAME } or { regex: PATTERN }' },
)
export type ValueSource = z.infer<typeof valueSource>

export const requestShape = {
  headers: texts.default({}),
  json: z.json().optional(),
  form: texts.optional(),
  body: z.string().optional(),
  /** A 2xx response is successful if it meets this condition. By default, its body must not report an error. */
  ok: bodyCondition.optional(),
  /** If set, the only successful response is a redirect whose whole path and query match. */
  redirect: regularExpression.optional(),
  /** Defines placeholders for the later requests. */
  capture: z.record(z.string(), valueSource).optional(),
}
/** `failed` lists the responses that guarantee that this request had no effect. */
export const writeShape = { id: valueSource.optional(), failed: responsePatterns.optional() }
/** The key is present if the last response meets `found`, or by default contains it. */
export const readShape = {
  absent: responsePatterns.optional(),
  found: bodyCondition.optional(),
  value: pointer.optional(),
}

export const httpTemplate = z.object({
  method: z.enum(['GET', 'POST', 'PUT', 'PATCH']),
  url: z.string(),
  ...requestShape,
  ...writeShape,
  ...readShape,
})
export type HttpTemplate = z.infer<typeof httpTemplate>

export const httpAccess = z.object({
  login: z.array(httpTemplate).optional(),
  /** Options of `tls.connect`. */
  tls: z
    .object({ ca: z.string(), cert: z.string(), key: z.string(), rejectUnauthorized: z.boolean() })
    .partial({ ca: true, cert: true, key: true })
    .optional(),
})
export type HttpAccess = z.infer<typeof httpAccess>

export const placeholder = /\{(\w+)\}/g

/** The origin ends before any placeholder, so that no response can choose the host of a request. */
export function splitUrl(url: string): readonly [origin: string, path: string] {
  const [origin = ''] = /^https?:\/\/(?:[^/?#\\]*@)?[^/?#\\{]*/.exec(url) ?? []
  return [origin, url.slice(origin.length)]
}
