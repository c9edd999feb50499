// Gives a volume to each path that another container must reach: the copied ones, and the data folders of the replicas.
// Also gives the replicated servers their options. Both depend on the images.
import { posix } from 'node:path'
import type { Readable } from 'node:stream'
import type Dockerode from 'dockerode'
import { databaseOf } from '#databases/registry.ts'
import { parseDatabaseUrl } from '#databases/url.ts'
import { type CopiedPath, twinOf } from '../topology.ts'
import { EnvironmentError } from '#util/errors.ts'
import { isWithinPath } from '#util/paths.ts'
import { addedVolumePrefix, type ComposeProject } from '#compose/load/compose-model.ts'
import type { Definition } from '#compose/load/definition.ts'
import { createIdleContainer, type Image, type Images } from '#compose/build/images.ts'
import { withServerOptions } from './server-command.ts'

/**
 * Finds the nearest folder that the image has. Docker fills a new volume with the image's files and owners, but root
 * would own a folder that the image lacks.
 */
async function findNearestFolder(docker: Dockerode, image: Image, path: string): Promise<string> {
  const container = await createIdleContainer(docker, image)
  // The suffix `/.` makes the request fail if the path is a file.
  const isFolder = async (candidate: string): Promise<boolean> => {
    const response = (await container.infoArchive({ path: `${candidate}/.` }).catch(() => null)) as Readable | null
    response?.resume()
    return response !== null
  }
  try {
    let folder = path
    while (folder !== '/' && !(await isFolder(folder))) folder = posix.dirname(folder)
    return folder
  } finally {
    await container.remove({ v: true })
  }
}

/** Returns the project with a volume wherever one is missing. @throws EnvironmentError */
export async function withSharedVolumes(
  { topology, settings, outline, file }: Definition,
  images: Images,
  docker: Dockerode,
): Promise<ComposeProject> {
  const { replicated, copies } = topology.secondRegion!
  const dataFolders = replicated.flatMap((service): readonly CopiedPath[] => {
    const { dataFolder } = databaseOf(parseDatabaseUrl(settings.dependencies[service]!.url!).scheme).replication!
    return dataFolder === undefined ? [] : [{ service, path: dataFolder.defaultPath }]
  })
  const project = structuredClone(outline.project)
  for (const [index, { service, path }] of [...copies, ...dataFolders].entries()) {
    const image = images.services[service]!
    const mounted = [...project.services[service]!.volumes.map(({ target }) => target), ...image.volumes]
    if (mounted.some((target) => isWithinPath(target, path))) continue
    const target = await findNearestFolder(docker, image, path)
    // Add no volume if the image lacks the default data folder. The running database reports its real folder later.
    if (index >= copies.length && target !== path) continue
    if (target === '/') {
      const message = `${path} is neither in a volume nor in a folder of the image. Correct the path, or mount a volume there.`
      throw new EnvironmentError(file.describe({ path: ['second-region', 'copy', index], message }))
    }
    for (const name of [service, twinOf(service)]) {
      const source = `${addedVolumePrefix}${index}-${name}`
      project.volumes[source] = { driver_opts: {} }
      project.services[name]!.volumes.push({ type: 'volume', source, target })
    }
  }
  for (const service of replicated) {
    const url = parseDatabaseUrl(settings.dependencies[service]!.url!)
    const { options } = databaseOf(url.scheme).replication!
    if (options === undefined) continue
    for (const [index, name] of [service, twinOf(service)].entries()) {
      const own = options.always(url, index + 1)
      project.services[name] = withServerOptions(project.services[name]!, images.services[name]!, options.program, own)
    }
  }
  return project
}
