// Third parties are the hosts outside a stack that its services try to reach (contributing/fault-injection.md#third-parties).
import { z } from 'zod'

/**
 * The address prefix of an emulated third party that hangs. It is TEST-NET-3, which the internet does not route, and
 * which most SSRF filters accept.
 */
export const hangingPrefix = '203.0.113.'

/** @param services the stack's services by address, including those on networks that the caller cannot reach */
export function isThirdPartyAddress(address: string, services: ReadonlyMap<string, unknown>): boolean {
  return !services.has(address) && !address.startsWith(hangingPrefix)
}

/**
 * A pseudo host name for all third parties of a service that a map does not list individually. It cannot clash with a
 * real host name, which always contains a dot.
 */
export const otherHosts = 'other-hosts'

/** The name of a third party in a sentence about a `third-party-hang`. */
export const nameOfThirdParty = (host: string): string => (host === otherHosts ? 'third parties' : host)

/** A DNS name or an IPv4 address. `***` replaces a part that is secret. */
export const thirdPartyHost = z
  .string()
  .max(253)
  .regex(/^[a-z\d*_.-]+$/, 'expected a host name in lower case or an IPv4 address, such as api.example.com')

/** The reply to GET /third-parties of the WAN: the names that each address has looked up since the world started. */
export const thirdPartyLookups = z.object({
  lookups: z.array(z.object({ address: z.string(), host: thirdPartyHost, count: z.int() })).readonly(),
})
export type ThirdPartyLookup = z.infer<typeof thirdPartyLookups>['lookups'][number]

/** The body of PUT /third-parties/hangs/ID. Without `host`, it applies to all but those in `except`. */
export const hangRequest = z.object({
  callers: z.array(z.ipv4()).readonly(),
  host: thirdPartyHost.optional(),
  except: z.array(thirdPartyHost).readonly().default([]),
})
export type HangRequest = z.infer<typeof hangRequest>

export const hangReply = z.object({
  /**
   * The address to which the hanging hosts resolve. The callers' pods must redirect connections to it to `port` of the
   * WAN.
   */
  address: z.ipv4(),
  port: z.int(),
  /** The time since a caller's last failed lookup of such a host; null if there was none. */
  sinceLookupMs: z.number().nullable(),
})
export type HangReply = z.infer<typeof hangReply>

/** Only the WAN resolves this name, so a lookup shows whether Docker forwards a container's queries to it. */
export const forwardingProbe = { name: 'wan.firedrill.test', address: `${hangingPrefix}0` }

/** A probe name that resolves to the same address as the hosts of this hang. Their own names may contain secrets. */
export const probeNameOf = ({ port }: Pick<HangReply, 'port'>): string => `${port}.firedrill.test`
