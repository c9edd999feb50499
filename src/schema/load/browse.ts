// POST /browse of a load client, which sends single requests as the workload's user, through any traffic steering.
import { z } from 'zod'
import { writtenKey } from './driver.ts'

/**
 * Which login a request uses. `current` is the load's login. `new` logs in again and replaces the load's login, because
 * a second login could invalidate the first. `old` is the login that was saved by the latest call with `keepsLogin`.
 */
const logins = ['current', 'new', 'old'] as const

export const browseRequest = z.object({
  /** The name of one of the workload's requests. */
  request: z.string(),
  /** If set, a GET request for this path replaces that request, and keeps its origin and its credentials. */
  path: z.string().optional(),
  /** The values of `{key}` and `{id}`. */
  written: writtenKey,
  login: z.enum(logins),
  /**
   * Only saves the current login, for later calls with `login: 'old'`. No request is sent, because its traffic and
   * errors would be attributed to the load's healthy period.
   */
  keepsLogin: z.boolean().optional(),
  timeoutMs: z.number(),
})
export type BrowseRequest = z.infer<typeof browseRequest>

/** A response, which may contain secrets. */
const browsedResponse = z.object({
  /** The URL, with the host of the request's Host header. */
  url: z.string(),
  status: z.int(),
  location: z.string().optional(),
  /** Null if it is neither text nor JSON. */
  body: z.string().nullable(),
  /** The length of the body. For an oversized response, this is its Content-Length, or 0 if it has none. */
  length: z.int(),
  isOversized: z.literal(true).optional(),
})
export type BrowsedResponse = z.infer<typeof browsedResponse>

export const browseReply = z.object({
  /** One response for each request of the sequence, up to the first that failed. Empty if that one got no response. */
  responses: z.array(browsedResponse),
  /** Whether the load would count it as a success. */
  isAccepted: z.boolean(),
  id: z.string().nullable(),
  hasLogin: z.boolean(),
  /** Set if the login failed, so that the request was not sent. */
  loginError: z.string().optional(),
})
export type BrowseReply = z.infer<typeof browseReply>
