// Stores the files of stopped containers: each writable layer as an image, and their volumes in one further volume.
import { randomUUID } from 'node:crypto'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { roleLabel } from '#schema/world/labels.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { tryReadFile } from '#util/files.ts'
import { memoize } from '#util/memoize.ts'
import { pollFor } from '#util/wait.ts'
import { volumeName } from '../disks/plan.ts'
import { ignoreStatus } from '../docker/docker-client.ts'
import { runToEnd } from '../docker/toolbox.ts'
import {
  creationIdLabel,
  firstCreationLabel,
  firstCreationOf,
  firstImageLabel,
  firstImageOf,
  worldLabel,
} from '../docker/world-containers.ts'
import { worldFolder } from '../host/checkout.ts'
import { createFromSpec, specOf } from './container-spec.ts'
import type { Snapshot } from './data-state.ts'

type SnapshotFiles = Pick<Snapshot, 'containers' | 'volumes'>

const copyTimeoutMs = 30 * 60_000
const parallelCopies = 4
/** How long to wait for the images of a killed command. Some never appear, because Docker may cancel a commit. */
const pendingTimeoutMs = 30_000
/** Logs, caches and other files that even a stateless program writes. They do not count as data. */
const noisePaths =
  /^\/(run|var\/run|var\/log|var\/cache)(\/|$)|\/(logs?|__pycache__|\.cache)(\/|$)|\.(log|pid|lock|sock)$|\/docker-init$/
/** Go's `fs.FileMode` has the type of a file in its high bits. */
const firstTypeBit = 2 ** 19

const repositoryOf = (world: string): string => `firedrill-snapshot/${world.replaceAll(/[^a-z\d]/g, '-')}-world`
const storeOf = (world: string): string => volumeName(world, 'snapshot')
/** Lists the images that Docker is committing, one on each line. */
const pendingFileOf = (world: string): string => join(worldFolder(world), 'pending-images')

/** Docker completes a commit even if its client has been killed and its container has been removed. */
async function awaitPendingImages(docker: Dockerode, world: string): Promise<void> {
  const pending = tryReadFile(pendingFileOf(world))?.match(/.+/g) ?? []
  const inspect = (image: string) => docker.getImage(image).inspect().catch(ignoreStatus(404))
  await pollFor(async () => !(await Promise.all(pending.map(inspect))).includes(null), pendingTimeoutMs, 500)
  await rm(pendingFileOf(world), { force: true })
}

/** Removes a snapshot, even an incomplete one. No container may be using it. */
export async function removeSnapshot(docker: Dockerode, world: string): Promise<void> {
  await awaitPendingImages(docker, world)
  const filters = { reference: [repositoryOf(world)], label: [`${worldLabel}=${world}`] }
  const tags = (await docker.listImages({ filters })).flatMap(({ RepoTags }) => RepoTags ?? [])
  for (const tag of tags.filter((candidate) => candidate.startsWith(`${repositoryOf(world)}:`)))
    await docker.getImage(tag).remove({ force: true }).catch(ignoreStatus(404))
  await docker.getVolume(storeOf(world)).remove().catch(ignoreStatus(404))
}

export class SnapshotStore {
  readonly #docker: Dockerode
  readonly #world: string
  readonly #toolImage: string
  readonly #labels: Record<string, string>

  /** @param wan its image has GNU coreutils, which the stack's own images may lack */
  constructor(docker: Dockerode, world: string, wan: Dockerode.ContainerInspectInfo) {
    this.#docker = docker
    this.#world = world
    this.#toolImage = wan.Config.Image
    this.#labels = { [worldLabel]: world, [creationIdLabel]: wan.Config.Labels[creationIdLabel]!, [roleLabel]: 'job' }
  }

  /** Replaces the volumes of an earlier snapshot. Its images remain, because the containers may be based on them. */
  async save(ids: readonly string[]): Promise<SnapshotFiles> {
    const docker = this.#docker
    const originals = await Promise.all(ids.map((id) => docker.getContainer(id).inspect()))
    const volumes = [...new Set(originals.flatMap((original) => this.#writableVolumesOf(original)))]
    await docker.createVolume({ Name: storeOf(this.#world), Labels: this.#labels })
    const repo = repositoryOf(this.#world)
    // A container that has never run has no files of its own.
    const started = originals.filter(({ State }) => State.Status !== 'created')
    const tags = new Map(started.map((original) => [original, randomUUID()]))
    await mkdir(worldFolder(this.#world), { recursive: true })
    await writeFile(pendingFileOf(this.#world), Array.from(tags.values(), (tag) => `${repo}:${tag}\n`).join(''))
    const commits = originals.map(async (original) => {
      const tag = tags.get(original)
      if (tag === undefined) return { ...specOf(original, original.Config.Image), id: original.Id }
      // Overwrite the creation ID in the image. A restored container with the same ID as its image would be ignored as
      // a user's copy (see `withoutCopies`).
      const origin = `${firstCreationLabel}=${firstCreationOf(original)} ${firstImageLabel}=${firstImageOf(original)}`
      const changes = `LABEL ${creationIdLabel}=snapshot ${origin}`
      await docker.getContainer(original.Id).commit({ repo, tag, changes })
      return { ...specOf(original, `${repo}:${tag}`), id: original.Id }
    })
    try {
      await settleAllOrThrow([...commits, this.#copy(volumes, '/volumes', '/snapshot')])
    } finally {
      await rm(pendingFileOf(this.#world), { force: true })
    }
    return { volumes, containers: await Promise.all(commits) }
  }

  /** Creates the containers without starting them. The originals must have been removed. */
  async restore({ containers, volumes }: SnapshotFiles): Promise<void> {
    // `volumes_from` names a container by its ID, so that container is created first, and its new ID is used.
    const create = memoize(async (spec: Snapshot['containers'][number]): Promise<string> => {
      const stated = (spec.options.HostConfig?.VolumesFrom ?? []) as readonly string[]
      const references = stated.map(async (reference) => {
        const lender = containers.find(({ id }) => reference.startsWith(id))
        return lender === undefined ? reference : reference.replace(lender.id, await create(lender))
      })
      const HostConfig = { ...spec.options.HostConfig, VolumesFrom: await Promise.all(references) }
      return createFromSpec(this.#docker, { ...spec, options: { ...spec.options, HostConfig } })
    })
    await settleAllOrThrow(containers.map(create))
    // The volumes are restored only now, because Docker fills an empty one from the image when it creates a container.
    await this.#copy(volumes, '/snapshot', '/volumes')
  }

  /** Deletes the copies of the bind mounts. Their volume stays, because the WAN mounts it. */
  async clearCopies(): Promise<void> {
    await this.#run('find /copies -mindepth 1 -delete', [], { Binds: [`${volumeName(this.#world, 'copies')}:/copies`] })
  }

  /** Whether the container has written a file that may hold data, to its own layer or to a mount. */
  async hasWrittenData(id: string): Promise<boolean> {
    const container = this.#docker.getContainer(id)
    const { Created, Mounts } = await container.inspect()
    const reply: unknown = await container.changes()
    // Without changes, Docker replies with null, which Dockerode does not parse.
    const changes = (Array.isArray(reply) ? reply : []) as readonly { readonly Path: string }[]
    const isMountPoint = (path: string): boolean => Mounts.some(({ Destination }) => Destination === path)
    for (const { Path: path } of changes.toReversed())
      if (!noisePaths.test(path) && !isMountPoint(path) && (await isNonEmptyFile(container, path))) return true
    const mounts = Mounts.filter(({ RW, Type }) => RW && Type !== 'tmpfs').map(({ Destination }) => Destination)
    if (mounts.length === 0) return false
    const script = `find "$@" -type f -size +0 -newermt '${Created}' | head -n 1000`
    const files = await this.#run(script, mounts, { VolumesFrom: [`${id}:ro`] })
    return files.split('\n').some((path) => path !== '' && !noisePaths.test(path))
  }

  /**
   * The names of a container's writable volumes. Copies of bind-mounted folders are in the volume `copies`. An older
   * Docker mounts them by their host path, so that volume is recognized by the path.
   */
  #writableVolumesOf({ Mounts }: Dockerode.ContainerInspectInfo): readonly string[] {
    const copies = volumeName(this.#world, 'copies')
    return Mounts.filter(({ RW }) => RW).flatMap(
      ({ Name, Source }) => Name ?? (Source.includes(`/volumes/${copies}/_data`) ? copies : []),
    )
  }

  /**
   * Copies volumes with `cp -a`, which preserves owners, modes, links, extended attributes and sparse files. It uses
   * copy-on-write where the file system supports that.
   */
  async #copy(volumes: readonly string[], from: string, to: string): Promise<void> {
    if (volumes.length === 0) return
    const copyOne = `mkdir -p "${to}/$0"; find "${to}/$0" -mindepth 1 -delete; cp -aT --reflink=auto "${from}/$0" "${to}/$0"`
    const script = `printf '%s\\0' "$@" | xargs -0 -n 1 -P ${parallelCopies} sh -ec '${copyOne}'`
    const Binds = [`${storeOf(this.#world)}:/snapshot`, ...volumes.map((name) => `${name}:/volumes/${name}`)]
    // Verify that the volumes exist, because Docker would silently create an empty one for each that is missing.
    await Promise.all([storeOf(this.#world), ...volumes].map((name) => this.#docker.getVolume(name).inspect()))
    await this.#run(script, volumes, { Binds })
  }

  async #run(script: string, words: readonly string[], mounts: Dockerode.HostConfig): Promise<string> {
    const tool = await this.#docker.createContainer({
      Image: this.#toolImage,
      Entrypoint: ['sh', '-ec', script, 'sh', ...words],
      User: 'root',
      Labels: this.#labels,
      NetworkDisabled: true,
      HostConfig: {
        ...mounts,
        NetworkMode: 'none',
        SecurityOpt: ['label=disable'],
        LogConfig: { Type: 'json-file', Config: {} },
      },
    })
    try {
      const { exitCode, stdout, stderr } = await runToEnd(tool, 'the volumes were not copied', copyTimeoutMs)
      if (exitCode !== 0) throw new EnvironmentError(`cannot copy the volumes: ${lastLines(stderr, 2)}`)
      return stdout
    } finally {
      await tool.remove({ force: true })
    }
  }
}

async function isNonEmptyFile(container: Dockerode.Container, path: string): Promise<boolean> {
  const response = (await container.infoArchive({ path }).catch(ignoreStatus(404))) as {
    readonly headers: Readonly<Record<string, string>>
    resume(): void
  } | null
  if (response === null) return false
  response.resume()
  const header = Buffer.from(response.headers['x-docker-container-path-stat'] ?? '', 'base64').toString()
  const { size, mode } = JSON.parse(header) as Readonly<{ size: number; mode: number }>
  return size > 0 && mode < firstTypeBit
}
