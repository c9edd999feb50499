// Prepares a world with both regions. A snapshot has only region a, so each restore derives a new standby.
import { prepareStack } from '#compose/build/prepare.ts'
import type { Definition } from '#compose/load/definition.ts'
import { isStarting, removeDelays } from '#compose/start/startup.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import type { PrepareContext, PreparedStack, ResetSupport } from '#world/deployment.ts'
import { withSharedVolumes } from './volumes.ts'

function withNewStandby(reset: ResetSupport<ComposeTopology>): ResetSupport<ComposeTopology> {
  return {
    ...reset,
    lacksStandby: isStarting,
    async start(world, options) {
      // The standby is then derived under the same conditions as in a new world.
      await removeDelays(world)
      await reset.start(world, options)
    },
  }
}

/** @throws UserError for invalid files and missing images */
export async function prepareRegions(
  definition: Definition,
  context: PrepareContext,
): Promise<PreparedStack<ComposeTopology>> {
  const prepared = await prepareStack(definition, context, (images) =>
    withSharedVolumes(definition, images, context.dockerAt(undefined)),
  )
  return { ...prepared, reset: prepared.reset && withNewStandby(prepared.reset) }
}
