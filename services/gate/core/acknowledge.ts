// May this write be acknowledged, and if not, what may be said of it? Pure.
import type { OrderReply } from '#protocol/order.ts'
import type { CommitMode } from '#protocol/topology.ts'
import type { Served } from './gate-commands.ts'

export type Verdict =
  | { readonly outcome: 'ok'; readonly status: 200 | 201; readonly reply: OrderReply }
  | {
      readonly outcome: 'failed' | 'unknown'
      readonly status: number
      readonly error: string
      readonly reason: string
      readonly home?: string
    }

/**
 * `commit: quorum`: the commit itself confirms. `commit: async`: the permit does, and it must still be valid after COMMIT
 * returned, for the very epoch that the write was done in.
 *
 * @param permittedEpoch epoch of the permit that is valid now; null without one
 */
export function judge(served: Served, commit: CommitMode, permittedEpoch: number | null): Verdict {
  if (served.kind === 'refused') {
    const { kind: _kind, ...refusal } = served
    return { outcome: 'failed', ...refusal }
  }
  if (served.kind === 'unanswered') return unknown(served.reason)
  if (served.kind !== 'committed') return { outcome: 'failed', status: 503, error: 'not-done', reason: served.reason }
  const { reply, status } = served
  if (commit === 'async' && permittedEpoch !== reply.epoch)
    return unknown(`the permit for epoch ${reply.epoch} ran out before the commit returned`)
  return { outcome: 'ok', status, reply }
}

function unknown(reason: string): Verdict {
  return { outcome: 'unknown', status: 504, error: 'unknown', reason }
}
