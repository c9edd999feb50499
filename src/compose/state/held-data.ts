// Takes the manifests of the containers that hold an app's data, and those of their successors.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ObserverScope } from '#extensions/observer.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import type { ComparedHolder } from '#schema/record/manifests.ts'
import { type ComposeWorld, findContainer } from '../health.ts'
import type { Definition } from '../load/definition.ts'
import type { Instance } from '../topology.ts'
import { type Holders, isCopiedStore, sqliteFilesOf, statedPathsOf, type Succession } from './inventory.ts'
import { listerOf } from './manifest/listers.ts'
import type { Recovery } from './recovery.ts'
import {
  compareStackManifests,
  type HeldData,
  type ManifestOptions,
  type StackManifest,
  takeStackManifest,
} from './stack-manifest.ts'

export interface MoveScene {
  readonly world: ComposeWorld
  readonly scope: ObserverScope
  readonly definition: Definition
  readonly succession: Succession
  readonly recovery: Recovery
}

export class HeldManifests implements AsyncDisposable {
  readonly #scene: MoveScene
  readonly #scratch: string
  readonly #data: readonly HeldData[]

  static async open(scene: MoveScene, holders: Holders): Promise<HeldManifests> {
    return new HeldManifests(scene, holders, await mkdtemp(join(tmpdir(), 'firedrill-manifests-')))
  }

  private constructor(scene: MoveScene, holders: Holders, scratch: string) {
    const { definition, succession } = scene
    this.#scene = scene
    this.#scratch = scratch
    this.#data = [...holders].map(([holder, storage]) => {
      const own = storage.mounts.filter(({ place }) => place !== 'shared')
      const name = succession.namesIn(definition)(holder)[0]!
      const volumes = own.filter(({ place }) => place !== 'container').map(({ path }) => path)
      const folders = [...new Set([...volumes, ...statedPathsOf(definition, succession, name)])]
      const list = isCopiedStore(definition, succession, holder) ? undefined : listerOf(definition, holder)
      const sqliteFiles = sqliteFilesOf({ ...storage, mounts: own })
      return { holder, list, mounts: own.map(({ path }) => path), sqliteFiles, folders }
    })
  }

  /** Omits a store whose successor does not run. The inventory reports that. */
  async findSuccessors(record: DrillRecord): Promise<ReadonlyMap<HeldData, Instance>> {
    const { world, recovery } = this.#scene
    const containers = await world.containers()
    const pairs = this.#data.flatMap((data) => {
      const successor = recovery.successorOf(data.holder, record)
      if (successor === undefined) return []
      const canBeListed = data.list === undefined || findContainer(containers, successor)?.state === 'running'
      return canBeListed ? [[data, successor] as const] : []
    })
    return new Map(pairs)
  }

  takeOfHolders(options?: ManifestOptions): Promise<StackManifest> {
    return this.take(new Map(this.#data.map((data) => [data, data.holder])), options)
  }

  async takeOfSuccessors(record: DrillRecord): Promise<StackManifest> {
    return this.take(await this.findSuccessors(record))
  }

  take(places: ReadonlyMap<HeldData, Instance>, options?: ManifestOptions): Promise<StackManifest> {
    const { world, scope } = this.#scene
    return takeStackManifest(
      { world, scratch: this.#scratch, redact: scope.redact, signal: scope.signal },
      places,
      options,
    )
  }

  compare(before: StackManifest, after: StackManifest): Promise<readonly ComparedHolder[]> {
    return compareStackManifests(before, after, this.#scene.scope.redact)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return rm(this.#scratch, { recursive: true, force: true })
  }
}
