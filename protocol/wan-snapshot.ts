// GET /snapshot at the gateway: the WAN state that a drill polls every second, read at one instant.
import { z } from 'zod'
import { provisionerState } from './provisioner.ts'
import { siteName } from './sites.ts'
import { fenceState, ledgerHistory, linksReply } from './wan.ts'

export const wanSnapshot = z.object({
  /** Wall clock at `links.atNs`, in milliseconds since the Unix epoch. */
  wallMs: z.number(),
  /** Omits the per-class settings, which are most of the cost of GET /links. */
  links: linksReply.omit({ effective: true }),
  /** Directed pairs of sites, such as `a>b`, that are fenced or pass no packets of any class. */
  cut: z.array(z.templateLiteral([siteName, '>', siteName])),
  fence: fenceState,
  ledger: ledgerHistory,
  provisioner: provisionerState,
})
export type WanSnapshot = z.infer<typeof wanSnapshot>
