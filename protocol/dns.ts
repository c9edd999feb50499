// The DNS server's status and fault injection API (on ports.control, with the bearer token `control`).
import { z } from 'zod'
import { regionName } from './sites.ts'

export const dnsZone = 'firedrill.test'

/** The DNS names of a data set: `writes` resolves to its write region, `reads` to the nearest readable region. */
export function dnsNamesOf(dataSet: string): { readonly writes: string; readonly reads: string } {
  return { writes: `${dataSet}.${dnsZone}`, reads: `reads.${dataSet}.${dnsZone}` }
}

/** `servfail` returns SERVFAIL, `silent` drops queries, and `stale` keeps serving the records from before the fault. */
export const dnsFailureModes = ['servfail', 'silent', 'stale'] as const
export type DnsFailureMode = (typeof dnsFailureModes)[number]

/** PUT /failure: makes the server fail until DELETE /failure, expiry or a restart. Both calls return `dnsStatus`. */
export const dnsFailure = z.strictObject({
  mode: z.enum(dnsFailureModes),
  /** The server ends the failure automatically after this time. */
  expiresInMs: z.number().positive().optional(),
})
export type DnsFailure = z.infer<typeof dnsFailure>

/** POST /failure/renew: resets the expiry of the current failure, if it has one. Returns `dnsStatus`. */
export const dnsRenewal = z.strictObject({ expiresInMs: z.number().positive() })

/** GET /status. */
export const dnsStatus = z.object({
  /** The result of the current health checks. DNS responses may differ in `stale` mode. */
  writeRegion: regionName,
  readable: z.array(regionName),
  failing: z.enum(dnsFailureModes).nullable(),
})
