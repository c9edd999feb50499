import { referenceTopology } from '#services/shared/reference/topology.ts'
import { imagesOf } from '#world/registry.ts'
import '#cli/stacks.ts'

/** The images of all stacks with their default steering. The object store is optional, because compiling it takes minutes. */
export function shippedImages(backups: boolean): readonly string[] {
  return [...imagesOf(referenceTopology.parse({ backups })), 'pod']
}
