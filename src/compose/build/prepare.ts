// Turns a compose stack's definition into the compose file and the startup procedure of a world.
import { realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { remoteHostsOf } from '#schema/topology/hosts.ts'
import { defaultAllocation } from '#world/docker/testbed.ts'
import type { PrepareContext, PreparedStack } from '#world/deployment.ts'
import { firedrill } from '#world/host/checkout.ts'
import { printNotice } from '#world/host/progress.ts'
import { stringsIn } from '#util/json-strings.ts'
import { copiesOn, foldersOnDisks, mountedFileVersions, supportsSubpath } from './bind-mounts.ts'
import { listComposeActions } from './compose-actions.ts'
import type { Definition } from '../load/definition.ts'
import { refuseSharing } from '../load/several-hosts.ts'
import { type Images, obtainImages } from './images.ts'
import { findCurrentImages, uninspectedImages } from './preview-images.ts'
import { resetSupportOf } from '../snapshots/support.ts'
import { startStack } from '../start/startup.ts'
import { originsOf } from '../load/steering.ts'
import { type ComposeTopology, hasHttpWorkload } from '../topology.ts'
import { forwardsInternalDns } from './host-names.ts'
import { buildWorldFile } from './world-file.ts'
import type { ComposeProject } from '../load/compose-model.ts'

/** The modification times of the files that a driver command names. A reused world would keep running the old ones. */
function driverVersions({ file, settings: { workload } }: Definition): readonly (number | undefined)[] {
  if (typeof workload !== 'object' || !('command' in workload)) return []
  const names = workload.command.join(' ').match(/(?<=\/workload\/)[\w./-]+/g) ?? []
  return names.map((name) => statSync(join(dirname(file.path), name), { throwIfNoEntry: false })?.mtimeMs)
}

/**
 * The parts of the workload that cannot change in a running world. HTTP templates can change, apart from their hosts.
 */
function fixedWorkloadOf({ topology, settings, clients }: Definition): unknown {
  if (!hasHttpWorkload(topology)) return [settings.workload, clients]
  return [originsOf(topology), Object.values(clients).map(({ members, stores }) => [members, stores])]
}

async function resolveImages(
  definition: Definition,
  context: PrepareContext,
  projectOf: (images: Images) => Promise<ComposeProject>,
): Promise<{ readonly images: Images; readonly project: ComposeProject }> {
  const { services, project } = definition.outline
  // Search the build arguments too, because one of them may name a base image.
  const references = stringsIn([...services.values()].map(({ image, build }) => [image, build?.['args']]))
  if (!context.isPreview) await context.buildBundledImages(references.map(({ text }) => text))
  const images = await (context.isPreview ? findCurrentImages : obtainImages)(definition, context)
  if (images !== undefined) return { images, project: await projectOf(images) }
  printNotice(
    `note: an image is missing or outdated, so this file lacks the settings that depend on the images, such as their volumes. "${firedrill} up" builds and pulls them.`,
  )
  return { images: uninspectedImages(definition), project }
}

/**
 * @param projectOf returns the project to run, for a caller whose changes to it depend on the images
 * @throws UserError for invalid files and missing images
 */
export async function prepareStack(
  definition: Definition,
  context: PrepareContext,
  projectOf = async (_images: Images): Promise<ComposeProject> => definition.outline.project,
): Promise<PreparedStack<ComposeTopology>> {
  const { dockerAt, isHubRemote } = context
  const { secrets, mounts } = definition
  context.addSecrets(secrets)
  refuseSharing(definition)
  const actions = listComposeActions(definition.outline, definition.topology.instances)
  const hosts = [undefined, ...remoteHostsOf(definition.topology).map(({ name }) => name)]
  const engines = await Array.fromAsync(hosts, async (host) => {
    const engine = (await dockerAt(host).info()) as Readonly<{ DockerRootDir: string; ServerVersion: string }>
    return { host, dataFolder: engine.DockerRootDir, version: engine.ServerVersion }
  })
  const podsForwardDns = !engines.every(({ version }) => forwardsInternalDns(version))
  const copies = engines.map(({ host, dataFolder, version }) => {
    const root = supportsSubpath(version, context.composeVersion) ? null : dataFolder
    return { host, root, mounts: copiesOn(host, definition.topology, mounts, isHubRemote) }
  })
  const { images, project } = await resolveImages(definition, context, projectOf)
  // A service may mount the whole project. Exclude the topology file, so that editing it does not outdate the world.
  const topologyPath = realpathSync(definition.file.path)
  const versions = mountedFileVersions(
    copies.flatMap((copy) => copy.mounts),
    mounts.emptied,
  ).filter((version) => !version.startsWith(`${topologyPath} `))
  const { dependencies, members, primary } = definition.settings
  const urls = Object.values(dependencies).map(({ url }) => url)
  const clientInputs = [fixedWorkloadOf(definition), urls, members, primary, images.driver]
  const inputs = [
    clientInputs,
    mounts,
    project,
    versions,
    driverVersions(definition),
    definition.outline.grantedVariables,
  ]
  context.addInputs([inputs, images])
  const diskFolders = foldersOnDisks(definition.topology, mounts)
  const composeFile: PreparedStack['composeFile'] = (allocation) =>
    buildWorldFile({ definition, project, images, copies, diskFolders, secrets, podsForwardDns }, allocation)
  return {
    composeFile,
    reset: resetSupportOf(definition, {
      file: composeFile(defaultAllocation()),
      clientInputs,
    }),
    start: (start) => startStack(start, definition, { copies, images, actions }, context),
  }
}
