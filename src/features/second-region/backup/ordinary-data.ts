// Compares a real backup with the setup's data, which is the only hint of what production should have.
import { findEmpty, findLacking, listDefinitions, listFilled, type NamedData } from '#compose/state/expected-data.ts'
import { HeldApps } from '#compose/state/held-apps.ts'
import { HeldManifests, type MoveScene } from '#compose/state/held-data.ts'
import { listHolders } from '#compose/state/inventory.ts'
import type { StackManifest } from '#compose/state/stack-manifest.ts'

export class OrdinaryData implements AsyncDisposable {
  readonly #manifests: HeldManifests
  readonly #definitions: readonly NamedData[]
  readonly #filled: readonly NamedData[]
  #empty: readonly NamedData[] = []

  /** Leaves the app paused, because the real backup replaces it. */
  static async list(scene: MoveScene): Promise<OrdinaryData> {
    const { world, definition, scope, succession } = scene
    const holders = await listHolders(world, { drill: '', faults: [] }, succession)
    await using cleanup = new AsyncDisposableStack()
    const manifests = cleanup.use(await HeldManifests.open(scene, holders))
    await world.pause(new HeldApps(world, definition, scope.runbook, succession).apps.filter((app) => holders.has(app)))
    const manifest = await manifests.takeOfHolders()
    const data = new OrdinaryData(manifests, listDefinitions(manifest), await listFilled(manifest))
    cleanup.move()
    return data
  }

  private constructor(manifests: HeldManifests, definitions: readonly NamedData[], filled: readonly NamedData[]) {
    this.#manifests = manifests
    this.#definitions = definitions
    this.#filled = filled
  }

  /** This must precede the app's start, which may generate a missing key, and the workload's first write. */
  async checkRestored(): Promise<void> {
    this.#empty = await findEmpty(this.#filled, await this.#manifests.takeOfHolders({ needsOneRow: true }))
  }

  /** See `Recovery`. The definitions are compared only now, because the app may have migrated an older backup. */
  readonly findLacked = async (manifest: StackManifest): Promise<readonly NamedData[]> => [
    ...findLacking(this.#definitions, listDefinitions(manifest)),
    ...this.#empty,
    ...findLacking(await findEmpty(this.#filled, manifest), this.#empty),
  ]

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#manifests[Symbol.asyncDispose]()
  }
}
