// Implements Disks with the script src/containers/disks/firedrill-disks. Commands on a block device run in the keeper,
// the container that owns the world's loop devices. Commands on a file system run in a temporary tool container,
// because a permanent mount would keep unsynced data in the page cache, where it would survive a power loss.
import type Dockerode from 'dockerode'
import { diskKeeper, type Disks, type DiskState, isSpared } from '#schema/topology/disks.ts'
import { roleLabel, serviceLabel } from '#schema/world/labels.ts'
import { includesTarget, type Target } from '#schema/topology/service.ts'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { ignoreStatus } from '../docker/docker-client.ts'
import { readContainerOutput, runInContainer } from '../docker/docker-output.ts'
import { containersOf, creationIdLabel, findContainer, findImageOf, worldLabel } from '../docker/world-containers.ts'
import { planLabel, type PlannedDisk, selfTestDisk, volumeName, volumeOptions } from './plan.ts'
import { firedrill } from '../host/checkout.ts'

const toolLabel = 'firedrill.disk-tool'
const commandTimeoutMs = 180_000

/**
 * The kinds of temporary container. `files` works on the mounted disks. A `freezer` keeps a file system frozen until
 * the container is stopped; it has CAP_SYS_ADMIN and mounts the disks read-only.
 */
type ToolKind = 'files' | 'freezer'
type Names = readonly string[]

/**
 * Runs a command of firedrill-disks, and returns its lines of output. A query such as `is-cut` prints the names of the
 * disks for which it is true.
 */
async function run(container: Dockerode.Container, command: string, names: Names): Promise<Names> {
  const options = {
    what: `the disk command "${command}" did not finish`,
    limitMs: commandTimeoutMs,
    variables: [],
    maxBytes: undefined,
  }
  const { exitCode, stdout, stderr } = await runInContainer(container, ['firedrill-disks', command, ...names], options)
  if (exitCode !== 0) throw new EnvironmentError(`the disk command "${command}" failed: ${lastLines(stderr, 2)}`)
  return stdout.split('\n').filter((line) => line !== '')
}

async function remove(tool: Dockerode.Container): Promise<void> {
  await tool.remove({ force: true, v: true }).catch(ignoreStatus(404)).catch(ignoreStatus(409))
}

export class DockerDisks implements Disks {
  readonly #docker: Dockerode
  readonly #world: string
  #plan: readonly PlannedDisk[] | undefined
  #publishedPid: number | undefined

  constructor(docker: Dockerode, world: string, hasDisks: boolean) {
    this.#docker = docker
    this.#world = world
    if (!hasDisks) this.#plan = []
  }

  /** @param targets default: all services */
  async list(targets?: readonly Target[]): Promise<readonly PlannedDisk[]> {
    this.#plan ??= JSON.parse((await this.#findKeeper()).Labels[planLabel]!) as PlannedDisk[]
    return this.#plan.filter(({ writers }) => targets?.some((target) => includesTarget(writers, target)) ?? true)
  }

  async state(targets: readonly Target[]): Promise<readonly DiskState[]> {
    const names = await this.#names(targets)
    const cut = await this.#onDevices('is-cut', names)
    const frozen: string[] = []
    for (const name of names)
      for (const freezer of await this.#findTools('freezer', [name])) {
        await freezer.start().catch(ignoreStatus(304))
        frozen.push(...(await run(freezer, 'is-frozen', [name])))
      }
    const others = names.filter((name) => !cut.includes(name) && !frozen.includes(name))
    const found = { cut, frozen, full: await this.#onFileSystems('is-full', others) }
    return (await this.list(targets)).map((disk) => ({
      ...disk,
      condition: (['cut', 'frozen', 'full'] as const).find((key) => found[key].includes(disk.name)) ?? 'healthy',
    }))
  }

  async cut(targets: readonly Target[]): Promise<void> {
    await this.thawIfFrozen(targets)
    await this.#onDevices('cut', await this.#affected(targets))
  }

  async restore(targets: readonly Target[]): Promise<void> {
    await this.#whileUnmounted('restore', await this.#onDevices('is-cut', await this.#names(targets)))
  }

  async wipe(targets: readonly Target[]): Promise<void> {
    await this.thawIfFrozen(targets)
    const names = await this.#affected(targets)
    await this.#whileUnmounted('wipe', names)
    for (const { name, path, writers } of (await this.list()).filter((disk) => names.includes(disk.name))) {
      const { id } = await findContainer(this.#docker, this.#world, writers[0]!)
      const writer = await this.#docker.getContainer(id).inspect()
      const { Mounts } = writer.HostConfig
      if (Mounts?.some((mount) => mount.Target === path && mount.VolumeOptions?.NoCopy)) continue
      // Fill the wiped volume from the image again by creating and removing a container. Only then does Docker copy the
      // image's files and their owner to an empty volume. The container needs the writer's other mounts, because the
      // image of a snapshot may declare even a mounted file as a volume, which Docker then cannot create.
      const HostConfig = { Binds: [`${volumeName(this.#world, name)}:${path}`], VolumesFrom: [id] }
      const Labels = { [worldLabel]: this.#world, [roleLabel]: 'job' }
      const Image = await findImageOf(this.#docker, writer)
      await remove(await this.#docker.createContainer({ Image, Cmd: ['never-started'], Labels, HostConfig }))
    }
  }

  async fill(targets: readonly Target[]): Promise<void> {
    await this.#onFileSystems('fill', await this.#affected(targets))
  }

  async free(targets: readonly Target[]): Promise<void> {
    await this.thawIfFrozen(targets)
    await this.#onFileSystems('free', await this.#names(targets))
  }

  async freeze(targets: readonly Target[]): Promise<void> {
    for (const name of await this.#affected(targets))
      await run(await this.#startTool('freezer', [name]), 'freeze', [name])
  }

  async thaw(targets?: readonly Target[]): Promise<void> {
    const freezers = await this.#findTools('freezer', await this.#names(targets))
    await Promise.allSettled(freezers.map((freezer) => freezer.stop()))
    // A freezer that was killed has not thawed its disk.
    await this.#onFileSystems('thaw', await this.#connected(targets))
    await Promise.all(freezers.map(remove))
  }

  /** Thaws the targets' disks. If nothing is frozen, it costs only one request to Docker. */
  async thawIfFrozen(targets: readonly Target[]): Promise<void> {
    if ((await this.#findTools('freezer', await this.#names(targets))).length > 0) await this.thaw(targets)
  }

  async sync(targets: readonly Target[]): Promise<void> {
    await this.#onFileSystems('sync', await this.#connected(targets))
  }

  /**
   * Returns the keeper, the container that owns the loop devices, and starts it if necessary. No disk can be mounted
   * without it.
   */
  async attach(): Promise<Dockerode.Container> {
    const keeper = this.#docker.getContainer((await this.#findKeeper()).Id)
    await keeper.start().catch(ignoreStatus(304))
    const { Pid } = (await keeper.inspect()).State
    if (Pid === this.#publishedPid) return keeper
    await run(keeper, 'publish', [String(Pid)]).catch(async (cause: unknown) => {
      throw new EnvironmentError(lastLines(await readContainerOutput(keeper), 1) || messageOf(cause), { cause })
    })
    this.#publishedPid = Pid
    return keeper
  }

  /** @throws Error unless a cut discards later writes and keeps synced ones */
  async selfTest(): Promise<void> {
    const names = [selfTestDisk]
    const tool = await this.#startTool('files', names)
    await run(tool, 'test-before-cut', names)
    await this.#onDevices('cut', names)
    await run(tool, 'test-during-cut', names)
    await this.#whileUnmounted('restore', names)
    await this.#onFileSystems('test-after-cut', names)
  }

  async #names(targets?: readonly Target[]): Promise<Names> {
    return (await this.list(targets)).map(({ name }) => name)
  }

  async #affected(targets: readonly Target[]): Promise<Names> {
    return (await this.list(targets)).filter((disk) => !isSpared(disk, targets)).map(({ name }) => name)
  }

  /** The names of the disks that are not cut, because a cut disk cannot be mounted. */
  async #connected(targets?: readonly Target[]): Promise<Names> {
    const names = await this.#names(targets)
    const cut = await this.#onDevices('is-cut', names)
    return names.filter((name) => !cut.includes(name))
  }

  async #findKeeper(): Promise<Dockerode.ContainerInfo> {
    const all = await containersOf(this.#docker, this.#world)
    const keeper = all.find(({ Labels }) => Labels[serviceLabel] === diskKeeper.service)
    if (keeper !== undefined) return keeper
    const fix = `repair it: ${firedrill} fault heal --world ${this.#world}`
    throw new EnvironmentError(`world ${this.#world} has no container ${diskKeeper.service}; ${fix}`)
  }

  async #onDevices(command: string, names: Names): Promise<Names> {
    if (names.length === 0) return []
    return run(await this.attach(), command, names)
  }

  /** Runs a command on unmounted disks. It first removes the tool containers that a killed process has left. */
  async #whileUnmounted(command: string, names: Names): Promise<void> {
    await Promise.all((await this.#findTools('files', names)).map(remove))
    await this.#onDevices(command, names)
  }

  async #onFileSystems(command: string, names: Names): Promise<Names> {
    if (names.length === 0) return []
    const tool = await this.#startTool(command === 'thaw' ? 'freezer' : 'files', names)
    try {
      return await run(tool, command, names)
    } finally {
      await remove(tool)
    }
  }

  async #findTools(kind: ToolKind, names: Names): Promise<readonly Dockerode.Container[]> {
    if (names.length === 0) return []
    const filters = { label: [`${toolLabel}=${kind}`], volume: names.map((name) => volumeName(this.#world, name)) }
    return (await this.#docker.listContainers({ all: true, filters })).map(({ Id }) => this.#docker.getContainer(Id))
  }

  async #startTool(kind: ToolKind, names: Names): Promise<Dockerode.Container> {
    await this.attach()
    const keeper = await this.#findKeeper()
    const { DockerRootDir } = (await this.#docker.info()) as { DockerRootDir: string }
    const creationId = keeper.Labels[creationIdLabel]!
    const Labels = { [worldLabel]: this.#world, [creationIdLabel]: creationId, [roleLabel]: 'job' }
    const isFreezer = kind === 'freezer'
    const Mounts = names.map((name) => {
      // Docker uses these options if the volume does not exist yet.
      const DriverConfig = { Name: 'local', Options: volumeOptions(DockerRootDir, this.#world, name) }
      const paths = { Source: volumeName(this.#world, name), Target: `/disks/${name}` }
      return {
        Type: 'volume' as const,
        ...paths,
        ReadOnly: isFreezer,
        VolumeOptions: { NoCopy: true, Labels, DriverConfig },
      }
    })
    const tool = await this.#docker.createContainer({
      Image: keeper.ImageID,
      Cmd: isFreezer ? ['firedrill-disks', 'thaw-at-exit', ...names] : ['sleep', 'infinity'],
      Env: [`FIREDRILL_WORLD=${this.#world}`, `FIREDRILL_CREATION_ID=${creationId}`],
      Labels: { ...Labels, [toolLabel]: kind },
      NetworkDisabled: true,
      HostConfig: {
        Mounts,
        Init: true,
        NetworkMode: 'none',
        ReadonlyRootfs: true,
        CapDrop: ['ALL'],
        CapAdd: isFreezer ? ['DAC_OVERRIDE', 'SYS_ADMIN'] : ['DAC_OVERRIDE'],
      },
    })
    await tool.start().catch(async (cause: unknown) => {
      await remove(tool)
      const need = isFreezer ? ' with CAP_SYS_ADMIN, which a stall needs' : ''
      throw new EnvironmentError(`Docker cannot mount the disks in a container${need}: ${messageOf(cause)}`, { cause })
    })
    return tool
  }
}

/**
 * Thaws a world's frozen disks before the world is removed. Otherwise, neither the processes that are blocked on them
 * nor their loop devices could be removed.
 */
export async function thawWorld(docker: Dockerode, world: string): Promise<void> {
  const containers = await containersOf(docker, world)
  const freezers = containers.filter(({ Labels }) => Labels[toolLabel] === 'freezer')
  await Promise.allSettled(freezers.map(({ Id }) => docker.getContainer(Id).stop()))
  const hasKeeper = containers.some(({ Labels }) => planLabel in Labels)
  // A world must be removable even if its disks have never worked.
  await new DockerDisks(docker, world, hasKeeper).thaw().catch((error: unknown) => {
    if (freezers.some(({ State }) => State === 'exited')) throw error
  })
}
