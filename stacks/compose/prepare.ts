// Turns a compose stack's definition into the compose file and the startup procedure of a world.
import { remoteHostsOf } from '#protocol/hosts.ts'
import type { PrepareContext, PreparedStack } from '#harness/plugin.ts'
import { bindGrantedFiles, driverFiles, mountedFileVersions, planCopies } from './bind-mounts.ts'
import type { Definition } from './definition.ts'
import { refuseSharing } from './hosts.ts'
import { obtainImages, resolveProject } from './project.ts'
import { findStackSecrets } from './secrets.ts'
import { startStack } from './startup.ts'
import type { ComposeTopology } from './topology.ts'
import { buildWorldFile } from './world-file.ts'

/** @throws UserError for invalid files and missing images */
export async function prepareStack(
  definition: Definition,
  context: PrepareContext,
): Promise<PreparedStack<ComposeTopology>> {
  const { dockerAt, isHubRemote } = context
  const project = await resolveProject(definition, context)
  const services = new Map(Object.entries(project.services))
  const outline = { ...definition.outline, services, secrets: Object.values(project.secrets) }
  const secrets = [...new Set([...definition.secrets, ...findStackSecrets({ ...definition, outline })])]
  context.addSecrets(secrets)
  if (isHubRemote || definition.topology.hosts !== undefined) bindGrantedFiles(project)
  refuseSharing(definition, services)
  const hosts = [undefined, ...remoteHostsOf(definition.topology).map(({ name }) => name)]
  const copies = await Array.fromAsync(hosts, async (host) => {
    const { DockerRootDir: root } = (await dockerAt(host).info()) as { readonly DockerRootDir: string }
    return { host, root, paths: planCopies(project, definition, isHubRemote || host !== undefined, host) }
  })
  await context.buildBundledImages(Object.values(project.services).flatMap(({ image }) => image ?? []))
  const images = await obtainImages({ ...definition, secrets }, project, context)
  const versions = mountedFileVersions(project, copies[0]?.paths.get(driverFiles))
  const { workload, members, primary, allow } = definition.settings
  // A reused world would not know a new secret.
  context.addInputs([workload, members, primary, allow, project, images, versions, secrets.toSorted()])
  return {
    composeFile: (allocation) => buildWorldFile({ definition, project, images, copies, secrets }, allocation),
    start: (start) => startStack(start, definition, copies, dockerAt),
  }
}
