// Decides whether a write may be acknowledged, and otherwise whether to report it as failed or unknown.
import type { OrderReply } from '#services/shared/reference/order.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { AppWriteResult } from './gate-commands.ts'

export type WriteVerdict =
  | { readonly outcome: 'ok'; readonly status: 200 | 201; readonly reply: OrderReply }
  | {
      readonly outcome: 'failed' | 'unknown'
      readonly status: number
      readonly error: string
      readonly reason: string
    }

/**
 * With `commit: quorum`, a successful commit is sufficient. With `commit: async`, the gate must also still have a valid
 * permit for the write's epoch after COMMIT returns.
 *
 * @param permittedEpoch epoch of the permit that is valid now; null without one
 */
export function decideAcknowledgement(
  served: AppWriteResult,
  commit: CommitMode,
  permittedEpoch: number | null,
): WriteVerdict {
  if (served.kind === 'refused') {
    const { kind: _kind, ...refusal } = served
    return { outcome: 'failed', ...refusal }
  }
  if (served.kind === 'unanswered') return unknown(served.reason)
  if (served.kind !== 'committed') return { outcome: 'failed', status: 503, error: 'not-done', reason: served.reason }
  const { reply, status } = served
  if (commit === 'async' && permittedEpoch !== reply.epoch)
    return unknown(`the permit for epoch ${reply.epoch} expired before the commit returned`)
  return { outcome: 'ok', status, reply }
}

function unknown(reason: string): WriteVerdict {
  return { outcome: 'unknown', status: 504, error: 'unknown', reason }
}
