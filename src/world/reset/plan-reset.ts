// Decides how a world returns to its state after the setup. Pure.
import type { ResetSupport } from '../deployment.ts'
import type { DataState, Snapshot } from './data-state.ts'

export interface ResetFacts {
  readonly support: Pick<ResetSupport, 'testbed' | 'steps' | 'code' | 'obstacle' | 'maxAgeMs'>
  readonly fingerprint: string
  readonly state: DataState
  readonly nowMs: number
}

export type ResetPlan =
  | { readonly does: 'restore'; readonly snapshot: Snapshot }
  /** Replaces the stack's containers and empties its volumes, but keeps the testbed. */
  | { readonly does: 'set-up'; readonly why: string }
  | { readonly does: 'recreate' }

/**
 * Describes the change in a stack's inputs that makes the snapshot unusable. Returns null if only the images of
 * stateless containers have changed, because a restore creates those containers from their current image.
 */
function findChange(wanted: ResetSupport['code'], saved: Snapshot['code']): string | null {
  if (wanted === undefined || wanted.dataInputs !== saved?.dataInputs)
    return 'a file, variable or image of the stack has changed'
  const changed = Object.keys(saved.images).find((name) => saved.images[name] !== wanted.images[name])
  return changed === undefined ? null : `the image of ${changed} has changed, and that container has data`
}

export function planReset({ support, fingerprint, state, nowMs }: ResetFacts): ResetPlan {
  if (state.testbed !== support.testbed) return { does: 'recreate' }
  const setUp = (why: string): ResetPlan => ({ does: 'set-up', why })
  const obstacle = support.obstacle ?? state.snapshotFailure
  if (obstacle !== undefined) return setUp(`it has no snapshot, because ${obstacle}`)
  const { snapshot } = state
  if (snapshot === undefined) return setUp('it has no snapshot')
  const change = state.fingerprint === fingerprint ? null : findChange(support.code, snapshot.code)
  if (change !== null) return setUp(change)
  // Steps that were appended run after the restore, just as they would in a new world.
  if (snapshot.steps.some((step, index) => step !== support.steps[index])) return setUp('"setup" has changed')
  if (nowMs - snapshot.takenMs > support.maxAgeMs) return setUp('its snapshot is old, and may contain expired tokens')
  return { does: 'restore', snapshot }
}
