// The address table of a world whose sites share networks. Each host has one address that all peers see, and its pod
// routes packets for other sites through the WAN. The WAN reads this table as JSON from FIREDRILL_SHARED_NETWORK.
import { z } from 'zod'
import { linkClasses, siteName } from '../topology/sites.ts'

export const sharedNetwork = z.object({
  /** The WAN's own address on each network. */
  wanAddresses: z.array(z.ipv4()),
  /** A fault can move a host between two addresses. This maps each address of such a pair to the other. */
  alternates: z.record(z.ipv4(), z.ipv4()).optional(),
  /**
   * The names of the stack's services in lower case. They are never treated as third parties, even if they do not
   * resolve.
   */
  stackNames: z.array(z.string()).readonly().optional(),
  /** The DNS search domains in the compose file. */
  searchDomains: z.array(z.string()).readonly().optional(),
  hosts: z.array(
    z.object({
      /** The name for CONNECT requests, such as `patroni1.us-east-1`. */
      name: z.string(),
      /** Null for a host outside all sites, whose packets do not cross the WAN. */
      site: siteName.nullable(),
      class: z.enum(linkClasses),
      /** One per network that the host is attached to, followed by their alternates and a store's spare addresses. */
      addresses: z.array(z.ipv4()).min(1),
    }),
  ),
})
export type SharedNetwork = z.infer<typeof sharedNetwork>
