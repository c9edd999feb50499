// Records container resource limits before a fault. They are stored in the ledger so that any process can restore them.
import { z } from 'zod'
import type { ContainerLimits, RunningWorld, Target } from '#world/running-world.ts'
import { formatTargetName } from './targets.ts'

/** Resource limits by container name. */
export const savedLimits = z.record(
  z.string(),
  z.object({ cpus: z.number().nullable(), memoryBytes: z.number().nullable() }),
)

export async function readContainerLimits(
  world: RunningWorld,
  targets: readonly Target[],
): Promise<Readonly<Record<string, ContainerLimits>>> {
  const found = targets.map(async (each) => [formatTargetName(each), await world.limitsOf(each)] as const)
  return Object.fromEntries(await Promise.all(found))
}

/** Describes the first target whose limits in Docker differ from `given`. Returns null if all match. */
export async function findChangedLimit(
  world: RunningWorld,
  targets: readonly Target[],
  expectedLimits: Partial<ContainerLimits>,
): Promise<string | null> {
  for (const target of targets) {
    const found = await world.limitsOf(target)
    for (const [field, value] of Object.entries(expectedLimits)) {
      const actual = found[field as keyof ContainerLimits]
      if (actual !== value)
        return `the limit of ${formatTargetName(target)} was changed (${field === 'memoryBytes' ? 'memory' : 'CPU'}: ${actual ?? 'unlimited'})`
    }
  }
  return null
}
