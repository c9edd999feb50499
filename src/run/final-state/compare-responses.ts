// Lets the stack compare the app's responses from before and after the fault, for example to detect error pages. This
// happens after the final reads, when every write has taken effect.
import type { Progress } from '#plugins/progress.ts'
import { stackOf } from '#plugins/registry.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import { messageOf } from '#util/errors.ts'
import { hasContainers, type RunningWorld } from '#world/running-world.ts'

/** Compares the responses before and after the fault. Never rejects. */
export async function compareResponses(
  { world, progress, signal }: Readonly<{ world: RunningWorld; progress: Progress; signal: AbortSignal }>,
  faults: readonly FaultRecord[],
): Promise<Pick<Evidence, 'responseChanges'>> {
  const fault = faults.find(({ background }) => !background)
  if (fault === undefined || signal.aborted || !hasContainers(world)) return {}
  const say = (text: string): void => progress.announce?.(text)
  try {
    const responseChanges = await stackOf(world.topology).learnFromResponses?.(world, BigInt(fault.firstNs), say)
    return responseChanges === undefined ? {} : { responseChanges }
  } catch (error) {
    say(`could not compare the app's responses: ${world.redact(messageOf(error))}`)
    return {}
  }
}
