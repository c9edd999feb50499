// Turns a compose stack's definition into the compose file and the startup procedure of a world.
import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import { remoteHostsOf } from '#protocol/hosts.ts'
import type { PrepareContext, PreparedStack } from '#world/deployment.ts'
import { buildImages, imageNames } from '#world/images/build-images.ts'
import { dockerAt } from '#world/swarm/host-client.ts'
import { networkNames } from './addresses.ts'
import { bindGrantedFiles, driverFiles, mountedFileVersions, planCopies } from './bind-mounts.ts'
import type { Definition } from './definition.ts'
import { refuseSharing } from './hosts.ts'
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
  const { docker, endpoint, machine } = context.engine
  const project = await resolveProject(definition, context)
  const isHubRemote = !/^(unix|npipe):/.test(endpoint.host) && machine !== hostname()
  if (isHubRemote || definition.topology.hosts !== undefined) bindGrantedFiles(project)
  refuseSharing(definition, new Map(Object.entries(project.services)))
  const hosts = [undefined, ...remoteHostsOf(definition.topology).map(({ name }) => name)]
  const copies = await Array.fromAsync(hosts, async (host) => {
    const { DockerRootDir: root } = (await dockerAt(docker, host).info()) as { readonly DockerRootDir: string }
    return { host, root, paths: planCopies(project, definition, isHubRemote || host !== undefined, host) }
  })
  const named = new Set(Object.values(project.services).map(({ image }) => image))
  const bundled = imageNames.filter((name) => named.has(`firedrill-${name}`))
  if (bundled.length > 0) await buildImages(context.engine, context.config, bundled, context.signal)
  const images = await obtainImages(definition, project, context)
  const secrets = [...new Set([...definition.secrets, ...findSecrets(project.services)])]
  const versions = mountedFileVersions(project, copies[0]?.paths.get(driverFiles))
  const { workload, members, primary, allow } = definition.settings
  return {
    fingerprint: hash('sha256', JSON.stringify([workload, members, primary, allow, project, images, versions])),
    secrets,
    networkCount: networkNames(project).length,
    composeFile: (allocation) => buildWorldFile({ definition, project, images, copies, secrets }, allocation),
    start: (start) => startStack(start, definition, copies, docker),
  }
}
