import { referenceTopology } from '#services/shared/reference/topology.ts'
import { referenceDeployment } from '#stacks/reference/deployment/deployment.ts'

/** The images of all stacks with their default steering. The object store is optional, because compiling it takes minutes. */
export function shippedImages(backups: boolean): readonly string[] {
  return [...referenceDeployment.images(referenceTopology.parse({ backups })), 'pod']
}
