// A drill must not write to the user's folders. Writable bind mounts are therefore copied into one volume, under their
// full paths, and mounted from there. Services that share a file or folder, or a part of one, still do.
import { existsSync, globSync, lstatSync, readlinkSync, realpathSync } from 'node:fs'
import { basename, dirname, join, resolve as resolvePath } from 'node:path'
import { type Headers, pack } from 'tar-fs'
import { RunbookInvalid } from '#harness/plugin.ts'
import { hostOfSite } from '#protocol/hosts.ts'
import { EnvironmentError, messageOf } from '#runtime/errors.ts'
import { type ComposeProject, isDockerSocket } from './compose-model.ts'
import type { Definition } from './definition.ts'
import type Dockerode from 'dockerode'

/** The volume's mount point in the WAN container and in each uplink, through which it is filled. */
export const copiesFolder = '/var/lib/firedrill/copies'
/** The key of the driver's /workload folder in `Copies.paths`. */
export const driverFiles = 'workload'

export const systemPath = /^\/((proc|sys|dev|run|var\/run|var\/lib\/docker|lib\/modules)(\/.*)?|usr|var|etc|home|tmp)?$/
export const isWithin = (folder: string, path: string): boolean => `${path}/`.startsWith(`${folder}/`)

/** Also resolves the links in a path that does not exist, because Docker would follow their copies out of the volume. */
function realPath(path: string): string {
  if (existsSync(path)) return realpathSync(path)
  const folder = realPath(dirname(path))
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
  return isLink ? realPath(resolvePath(folder, readlinkSync(path))) : join(folder, basename(path))
}

function bindMountsOf({ services }: ComposeProject) {
  return Object.entries(services).flatMap(([service, { volumes }]) =>
    volumes
      .filter((mount) => mount.type === 'bind' && !isDockerSocket(mount))
      .map(({ source = '', read_only: readOnly }) => ({ service, source, isWritable: readOnly !== true })),
  )
}

/** Replaces file-based secrets and configs with the bind mounts that Compose would create, so that they are copied. */
export function bindGrantedFiles(project: ComposeProject): void {
  for (const service of Object.values(project.services))
    for (const key of ['secrets', 'configs'] as const)
      service[key] &&= service[key].filter(({ source: name, target: path = name }) => {
        const [source = '', folder] = [project[key][name]?.file, key === 'secrets' ? '/run/secrets' : '/']
        if (!existsSync(source)) return true
        service.volumes.push({ type: 'bind', source, target: resolvePath(folder, path), read_only: true })
        return false
      })
}

/** One host's copies. `host` is undefined for the hub, `root` is Docker's data folder, and `paths` is from `planCopies`. */
export type Copies = Readonly<{ host?: string | undefined; root: string; paths: ReadonlyMap<string, string> }>

/**
 * Maps each bind source that is mounted from a host's volume to its path there. That includes a source that does not
 * exist, which Docker would otherwise create, and on another machine every source except system paths.
 * @throws RunbookInvalid if a system folder is mounted for writing
 */
export function planCopies(project: ComposeProject, definition: Definition, isRemote: boolean, host?: string) {
  const { topology, outline } = definition
  const local = topology.instances.filter(({ site, runsWith }) => hostOfSite(topology, runsWith ?? site) === host)
  const mounts = bindMountsOf(project).filter(({ service }) => local.some(({ source }) => source === service))
  const changed = mounts.filter(
    ({ source, isWritable }) => isWritable || ((isRemote || !existsSync(source)) && !systemPath.test(source)),
  )
  for (const { service, source } of changed)
    if (systemPath.test(source))
      throw new RunbookInvalid([
        outline.describe(
          service,
          ['volumes'],
          `${source} is a system path and cannot be copied for the drill. Mount it read-only (:ro).`,
        ),
      ])
  const paths = mounts.map(({ source }) => [source, realPath(source)] as const)
  const copies = new Map(paths.filter(([, path]) => changed.some(({ source }) => isWithin(realPath(source), path))))
  if (isRemote && !host && topology.driver === 'command') copies.set(driverFiles, realPath(dirname(topology.file)))
  return copies
}

/** Folders that tools change without affecting the stack. */
const ignoredFolders = ['drills', 'node_modules', '.git', '.firedrill']

/** Includes hidden files, which a recursive glob skips. */
function fileVersions(path: string): readonly string[] {
  const stats = lstatSync(path, { throwIfNoEntry: false })
  if (stats?.isFile() === true) return [`${path} ${stats.size} ${stats.mtimeMs}`]
  if (stats?.isDirectory() !== true) return []
  return globSync(['*', '.*'], { cwd: path })
    .filter((name) => !ignoredFolders.includes(name))
    .flatMap((name) => fileVersions(join(path, name)))
}

/** The size and modification time of every mounted file, so that an edited configuration makes a world out of date. */
export function mountedFileVersions(project: ComposeProject, driverFolder?: string): readonly string[] {
  const sources = new Set(
    bindMountsOf(project)
      .map(({ source }) => realPath(source))
      .concat(driverFolder ?? []),
  )
  return [...sources]
    .filter((source) => !systemPath.test(source))
    .flatMap(fileVersions)
    .toSorted()
}

/** Preserves owners and modes. @throws EnvironmentError if a file is unreadable */
export async function copyBindSources(wan: Dockerode.Container, copies: ReadonlyMap<string, string>): Promise<void> {
  const paths = [...new Set(copies.values())].filter(existsSync)
  for (const path of paths.filter((each) => !paths.some((other) => other !== each && isWithin(other, each)))) {
    const map = (header: Headers): Headers => ({ ...header, name: join('.', dirname(path), header.name) })
    const ignore = (file: string) => path === copies.get(driverFiles) && ['.git', 'drills'].includes(basename(file))
    const options = { entries: [basename(path)], map, ignore, umask: 0, strict: false }
    const archive = pack(dirname(path), options) as unknown as NodeJS.ReadableStream
    await new Promise((resolve, reject) => {
      archive.on('error', reject)
      wan.putArchive(archive, { path: copiesFolder }).then(resolve, reject)
    }).catch((error: unknown) => {
      throw new EnvironmentError(
        `cannot copy ${path} for the drill (${messageOf(error)}). Make it readable, or move its old data away.`,
        { cause: error },
      )
    })
  }
}
