// Compares the data during a planned switchover, which stops the app anyway.
import type { StopMoment } from '#extensions/observer.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import type { RestEvidence } from '#schema/record/manifests.ts'
import { HeldManifests, type MoveScene } from './held-data.ts'
import type { Holders } from './inventory.ts'
import type { StackManifest } from './stack-manifest.ts'

export class PlannedStop implements AsyncDisposable {
  readonly #manifests: HeldManifests
  #latest: StackManifest
  #evidence: RestEvidence

  /** Takes the first manifest. The app must have stopped. */
  static async begin(scene: MoveScene, holders: Holders): Promise<PlannedStop> {
    await using cleanup = new AsyncDisposableStack()
    const manifests = cleanup.use(await HeldManifests.open(scene, holders))
    const first = await manifests.takeOfHolders()
    cleanup.move()
    // The switchover itself fails if a transfer does not become current.
    return new PlannedStop(manifests, first, { staleTransfers: [], hasMergedFiles: scene.recovery.hasMergedFiles })
  }

  private constructor(manifests: HeldManifests, first: StackManifest, evidence: RestEvidence) {
    this.#manifests = manifests
    this.#latest = first
    this.#evidence = evidence
  }

  /** Undefined until the successors have been compared. */
  get evidence(): RestEvidence | undefined {
    return this.#evidence.afterMove && this.#evidence
  }

  async compare(record: DrillRecord, moment: Exclude<StopMoment, 'stopped'>): Promise<void> {
    const earlier = this.#latest
    const isMoved = moment === 'promoted'
    this.#latest = await (isMoved ? this.#manifests.takeOfSuccessors(record) : this.#manifests.takeOfHolders())
    const compared = await this.#manifests.compare(earlier, this.#latest)
    this.#evidence = { ...this.#evidence, [isMoved ? 'afterMove' : 'whileHeld']: compared }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#manifests[Symbol.asyncDispose]()
  }
}
