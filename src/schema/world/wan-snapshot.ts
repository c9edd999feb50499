// GET /snapshot at the gateway: the WAN state that a drill polls every second, read at one instant.
import { z } from 'zod'
import { ledgerHistory, linksReply } from './wan.ts'

/** The stack's WAN module may add keys. */
export const wanSnapshot = z.looseObject({
  /** Wall clock at `links.atNs`, in milliseconds since the Unix epoch. */
  wallMs: z.number(),
  /** Omits the per-class settings, which are most of the cost of GET /links. */
  links: linksReply.omit({ effective: true }),
  ledger: ledgerHistory,
})
export type WanSnapshot = z.infer<typeof wanSnapshot>
