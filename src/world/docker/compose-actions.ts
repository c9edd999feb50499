// Writes a service's secret files and runs its lifecycle hooks, as Compose would, when firedrill starts or stops its
// container through Docker's API.
import { buffer } from 'node:stream/consumers'
import type Dockerode from 'dockerode'
import { pack } from 'tar-fs'
import { type Service, type Target, targetName } from '#schema/topology/service.ts'
import type { ComposeActions, GrantedFile, Hook } from '#schema/world/compose-actions.ts'
import { EnvironmentError } from '#util/errors.ts'
import { findService } from '../registry.ts'
import type { ContainerWorld, Supervisor } from '../running-world.ts'
import { recreateCommand } from '../topology-environment.ts'
import { ignoreStatus } from './docker-client.ts'
import { runInContainer } from './docker-output.ts'

const hookTimeoutMs = 180_000

export async function writeGrantedFiles(container: Dockerode.Container, files: readonly GrantedFile[]): Promise<void> {
  for (const { path, text, mode, uid, gid } of files) {
    const archive = pack('.', { entries: [], finalize: false })
    archive.entry({ name: path.slice(1), mode, uid: uid ?? 0, gid: gid ?? 0 }, text)
    archive.finalize()
    // As in Compose, a file with a stated owner belongs to the container's user, if it has one.
    await container.putArchive(await buffer(archive), { path: '/', copyUIDGID: (uid ?? gid) !== undefined })
  }
}

type World = Pick<ContainerWorld, 'name' | 'topology' | 'onHookFailure'>

export class ComposeActor {
  readonly #world: World
  readonly #readActionsFile: () => Promise<string | null>
  /** The containers that were last stopped as in a crash or a reboot, by `targetName`. */
  readonly #interrupted = new Set<string>()

  constructor(world: World, readActionsFile: () => Promise<string | null>) {
    this.#world = world
    this.#readActionsFile = readActionsFile
  }

  async actionsOf(target: Target): Promise<ComposeActions | undefined> {
    const { name, topology } = this.#world
    if (findService(topology, target)?.hasComposeActions !== true) return undefined
    const text = await this.#readActionsFile()
    if (text === null)
      throw new EnvironmentError(
        `world ${name} has lost the secrets and hooks of ${targetName(target)}; recreate it: ${recreateCommand(name, topology)}`,
      )
    return (JSON.parse(text) as Record<string, ComposeActions>)[targetName(target)]
  }

  /**
   * Determines whose start to imitate. In production, Docker restarts a crashed container that has a restart policy,
   * and runs no hooks. An operator would start any other container with Compose.
   */
  supervisorOf(service: Service): Supervisor {
    const hasRestartPolicy = (service.restartPolicy ?? 'no') !== 'no'
    return hasRestartPolicy && this.#interrupted.has(targetName(service)) ? 'docker' : 'compose'
  }

  async prepareStop(container: Dockerode.Container, target: Target, supervisor: Supervisor): Promise<void> {
    if (supervisor === 'docker') {
      this.#interrupted.add(targetName(target))
      return
    }
    this.#interrupted.delete(targetName(target))
    if (supervisor === 'compose')
      await this.#runHooks(
        container,
        `pre_stop hook of ${targetName(target)}`,
        (await this.actionsOf(target))?.preStop ?? [],
      )
  }

  async start(container: Dockerode.Container, target: Target, supervisor: Supervisor): Promise<void> {
    const actions = await this.actionsOf(target)
    const state = actions && (await container.inspect()).State.Status
    if (actions && state === 'created') await writeGrantedFiles(container, actions.files)
    // The status 304 means that the container is already running.
    await container.start().catch(ignoreStatus(304))
    this.#interrupted.delete(targetName(target))
    const isStartedByCompose = state === 'created' || (state === 'exited' && supervisor === 'compose')
    if (actions && isStartedByCompose)
      await this.#runHooks(container, `post_start hook of ${targetName(target)}`, actions.postStart)
  }

  /**
   * Runs the hooks in order, and stops at the first that fails. The failure is only reported, because a fault may have
   * caused it, and the drill must still measure what the service does then.
   */
  async #runHooks(container: Dockerode.Container, title: string, hooks: readonly Hook[]): Promise<void> {
    for (const { argv, ...settings } of hooks) {
      const limits = { what: 'a hook did not finish', limitMs: hookTimeoutMs, maxBytes: undefined }
      const result = await runInContainer(container, argv, { ...settings, ...limits }).catch(() => null)
      if (result?.exitCode === 0) continue
      const outcome = result === null ? 'could not run to its end' : `exited with code ${result.exitCode}`
      this.#world.onHookFailure?.(`a ${title} ${outcome}`)
      return
    }
  }
}
