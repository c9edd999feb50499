// Turns a compose stack's definition into the compose file and the startup procedure of a world.
import { hash } from 'node:crypto'
import type { PrepareContext, PreparedStack } from '#world/deployment.ts'
import { buildImages, imageNames } from '#world/images/build-images.ts'
import { networkNames } from './addresses.ts'
import { mountedFileVersions, planCopies } from './bind-mounts.ts'
import type { Definition } from './definition.ts'
import { obtainImages, resolveProject } from './project.ts'
import { findSecrets } from '#runtime/secrets.ts'
import { startStack } from './startup.ts'
import type { ComposeTopology } from './topology.ts'
import { buildWorldFile } from './world-file.ts'

/** @throws UserError for invalid files and missing images */
export async function prepareStack(
  definition: Definition,
  context: PrepareContext,
): Promise<PreparedStack<ComposeTopology>> {
  const { docker } = context.engine
  const project = await resolveProject(definition, context)
  const copies = planCopies(project, definition.outline)
  const named = new Set(Object.values(project.services).map(({ image }) => image))
  const bundled = imageNames.filter((name) => named.has(`firedrill-${name}`))
  if (bundled.length > 0) await buildImages(context.engine, context.config, bundled, context.signal)
  const images = await obtainImages(definition, project, context)
  const secrets = [...new Set([...definition.secrets, ...findSecrets(project.services)])]
  const { DockerRootDir: dockerRoot } = (await docker.info()) as { readonly DockerRootDir: string }
  const { workload, members, primary, allow } = definition.settings
  return {
    fingerprint: hash(
      'sha256',
      JSON.stringify([workload, members, primary, allow, project, images, mountedFileVersions(project)]),
    ),
    secrets,
    networkCount: networkNames(project).length,
    composeFile: (allocation) =>
      buildWorldFile({ definition, project, images, copies, secrets, dockerRoot }, allocation),
    start: (start) => startStack(start, definition, copies, docker),
  }
}
