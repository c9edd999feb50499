// The routes of a load client that list the logins which the app rejected, and find out why it did.
import { z } from 'zod'

/**
 * - `demand`: the app asked for a login.
 * - `refusal`: a status that may or may not mean a lost session, such as 403.
 * - `cookie`: an error response deleted a cookie of the login.
 * - `page`: a page was requested with the login from before a move. The comparison of pages has the result.
 */
export const logoutSign = z.enum(['demand', 'refusal', 'cookie', 'page'])
export type LogoutSign = z.infer<typeof logoutSign>

/** A sign that a login has ended. An age counts from the start of that login. */
export const suspectedLogout = z.object({
  sign: logoutSign,
  ageMs: z.number(),
  /** The age at which the login was last accepted before this; 0 if it never was. */
  acceptedAgeMs: z.number(),
  /** Set if the client had begun another login, which ends the earlier ones in some apps. */
  isSuperseded: z.boolean(),
})

/** GET /logouts, in chronological order. `logouts` is null if the workload has no login. */
export const logoutList = z.object({
  logouts: z
    .array(suspectedLogout.extend({ id: z.int(), agoMs: z.number() }))
    .readonly()
    .nullable(),
})
export type LogoutList = z.infer<typeof logoutList>

/**
 * The body of these routes, each of which uses the request that showed the logout:
 * - POST /logouts/retry sends it with the old login, and returns `loginRetry`.
 * - POST /logouts/open-control makes a login that the load does not use.
 * - POST /logouts/try-control sends it with that login, and returns `controlTry`.
 */
export const logoutRequest = z.object({ id: z.int(), timeoutMs: z.number() })
export type LogoutRequest = z.infer<typeof logoutRequest>

export const loginRetry = z.object({
  /**
   * - `valid`: the old login still works.
   * - `removed`: it still works, but not with the cookies that a browser would have after the app's response.
   * - `ended`: only a newer login works.
   * - `untested`: the request failed for another reason.
   */
  state: z.enum(['valid', 'removed', 'ended', 'untested']),
  ageMs: z.number(),
})
export type LoginRetry = z.infer<typeof loginRetry>

export const controlTry = z.object({ state: z.enum(['valid', 'ended', 'untested']), ageMs: z.number() })
export type ControlTry = z.infer<typeof controlTry>

/** POST /logins/refresh replaces the load's login if it is older than this. */
export const loginRefresh = z.object({ maxAgeMs: z.number(), timeoutMs: z.number() })
export type LoginRefresh = z.infer<typeof loginRefresh>
