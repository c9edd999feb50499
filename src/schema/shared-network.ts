// The address table of a world whose sites share networks. Each host keeps one address that all peers see, and its pod
// routes packets for other sites through the WAN. The WAN reads this table as JSON from FIREDRILL_SHARED_NETWORK.
import { z } from 'zod'
import { linkClasses, siteName } from './sites.ts'

export const sharedNetwork = z.object({
  /** The WAN's own address on each network. */
  wanAddresses: z.array(z.ipv4()),
  hosts: z.array(
    z.object({
      /** The name for CONNECT requests, such as `patroni1.us-east-1`. */
      name: z.string(),
      /** Null for a host outside all sites, whose packets do not cross the WAN. */
      site: siteName.nullable(),
      class: z.enum(linkClasses),
      /** One per network that the host is attached to. */
      addresses: z.array(z.ipv4()).min(1),
    }),
  ),
})
export type SharedNetwork = z.infer<typeof sharedNetwork>
