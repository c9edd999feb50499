// Model of a node's state file. Saved state survives every fault except disk loss.
import { type PersistedState, newDisk } from '#orchestrator/agent/core/decisions.ts'

export class Disk {
  readonly #region: string
  #count = 1
  #state: PersistedState

  constructor(region: string) {
    this.#region = region
    this.#state = this.#initialState()
  }

  #initialState(): PersistedState {
    return newDisk(`${this.#region}-disk-${this.#count}`)
  }

  save(state: PersistedState): void {
    this.#state = state
  }

  load(): PersistedState {
    return this.#state
  }

  /** Replaces the disk with an empty one. */
  lose(): void {
    this.#count += 1
    this.#state = this.#initialState()
  }
}
