// A ready-made step of a game day, for one service, link or region.
import type { FaultSettings } from '../faults/faults.ts'

export interface Offer {
  /** Such as `Kill` or `Slow by 300 ms`. */
  readonly label: string
  /** One sentence about the effect. */
  readonly summary: string
  /** A runbook step as in a file. A fault has no `id`, because the game day assigns it. */
  readonly step: { readonly fault?: FaultSettings & { readonly kind: string }; readonly [key: string]: unknown }
}
