// Decides how a world returns to its state after the setup. Pure.
import type { ResetSupport } from '../deployment.ts'
import type { DataState, Snapshot } from './data-state.ts'

export interface ResetFacts {
  readonly support: Pick<ResetSupport, 'testbed' | 'steps' | 'obstacle' | 'maxAgeMs'>
  readonly fingerprint: string
  readonly state: DataState
  readonly nowMs: number
}

export type ResetPlan =
  | { readonly does: 'restore'; readonly snapshot: Snapshot }
  /** Replaces the stack's containers and empties its volumes, but keeps the testbed. */
  | { readonly does: 'set-up'; readonly why: string }
  | { readonly does: 'recreate' }

export function planReset({ support, fingerprint, state, nowMs }: ResetFacts): ResetPlan {
  if (state.testbed !== support.testbed) return { does: 'recreate' }
  const setUp = (why: string): ResetPlan => ({ does: 'set-up', why })
  const obstacle = support.obstacle ?? state.snapshotFailure
  if (obstacle !== undefined) return setUp(`it has no snapshot, because ${obstacle}`)
  const { snapshot } = state
  if (snapshot === undefined) return setUp('it has no snapshot')
  if (state.fingerprint !== fingerprint) return setUp('a file, variable or image of the stack has changed')
  // Steps that were appended run after the restore, just as they would in a new world.
  if (snapshot.steps.some((step, index) => step !== support.steps[index])) return setUp('"setup" has changed')
  if (nowMs - snapshot.takenMs > support.maxAgeMs) return setUp('its snapshot is old, and may contain expired tokens')
  return { does: 'restore', snapshot }
}
