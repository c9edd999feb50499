// Replicas cannot be read at the same instant, so differences are rechecked before they are reported.
import { waitUntil } from '#util/wait.ts'

/** Rechecks `differing` at least once, until no item differs or time runs out. Returns the items that still differ. */
export type Recheck = <Item>(
  differing: readonly Item[],
  again: (items: readonly Item[]) => Promise<readonly Item[]>,
) => Promise<readonly Item[]>

/** @param withinMs time budget shared by all calls, starting at the first difference */
export function createRecheck(withinMs: number, signal: AbortSignal, note: (text: string) => void): Recheck {
  let deadline: number | null = null
  return async (differing, again) => {
    if (differing.length === 0) return differing
    deadline ??= performance.now() + withinMs
    let left = differing
    const poll = async (): Promise<readonly string[]> => {
      left = await again(left)
      return left.length === 0 ? [] : [`${left.length} differ so far`]
    }
    await waitUntil(poll, Math.max(0, deadline - performance.now()), signal, note)
    return left
  }
}
