// Pauses the apps and workers during a case at rest, so that the data stands still.
import type { Runbook } from '#schema/runbook/runbook.ts'
import { methodLeaves } from '#schema/runbook/runbook-steps.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import { writableSourcesOf } from '../load/compose-model.ts'
import type { Definition } from '../load/definition.ts'
import { configurationOf } from '../load/recognize.ts'
import type { Instance } from '../topology.ts'
import { isCopiedStore, isStore, type Succession } from './inventory.ts'

/**
 * Whether a service may have to keep running until the backup is current: the runbook stops it before the restore, or
 * it can write to a place that survives the loss. If it does change the data, the two manifests before the loss differ.
 */
function mayBeBackupJob(
  instance: Instance,
  { outline, settings, topology }: Definition,
  runbook: Runbook,
  succession: Succession,
): boolean {
  const steps = methodLeaves(runbook).map(({ step }) => step)
  const awaitsJob = steps.some(({ exec }) => exec?.restore) || runbook.backup?.length === 0
  const entries = [...(topology.workloadHosts ?? []), ...Object.values(topology.entryPoints?.hosts ?? {})]
  if (!awaitsJob || entries.includes(instance.service)) return false
  const service = outline.services.get(instance.source)!
  const places = [...writableSourcesOf(service), ...configurationOf(service).split(/[^\w.-]+/)]
  const targets = steps.flatMap(({ fault }) => (fault?.background ? fault.target.split(/[\s,.]+/) : []))
  const writesBackups =
    succession.writesBackups?.(instance) === true || settings.outside.some((name) => places.includes(name))
  return writesBackups || targets.includes(instance.service)
}

export class HeldApps {
  readonly #world: ComposeWorld
  /** The user's services in the regions, apart from the backup jobs and the stores whose files are not copied. */
  readonly apps: readonly Instance[]

  constructor(world: ComposeWorld, definition: Definition, runbook: Runbook, succession: Succession) {
    this.#world = world
    const { instances, dependencies = [] } = world.topology
    const servesStore = ({ networkOwner }: Instance): boolean =>
      instances.some((other) => other.service === networkOwner && isStore(other))
    // A health check of a store may need its pooler, but a pooler writes nothing on its own.
    const isStated = ({ service }: Instance): boolean => dependencies.some((other) => other.service === service)
    const isApp = (instance: Instance): boolean =>
      !servesStore(instance) &&
      (!isStated(instance) || world.topology.apps?.includes(instance.service) === true) &&
      !mayBeBackupJob(instance, definition, runbook, succession)
    this.apps = instances
      .filter(({ site, isGenerated }) => site !== null && !isGenerated)
      .filter((instance) => isApp(instance) || isCopiedStore(definition, succession, instance))
  }

  async findInState(state: 'running' | 'paused', among = this.apps): Promise<readonly Instance[]> {
    const containers = await this.#world.containers()
    return among.filter((app) => findContainer(containers, app)?.state === state)
  }

  async hold(): Promise<void> {
    await this.#world.pause(await this.findInState('running'))
  }

  async release(among = this.apps): Promise<void> {
    await this.#world.unpause(await this.findInState('paused', among))
  }
}
