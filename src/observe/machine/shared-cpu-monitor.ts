// Keeps the CPU monitor running between cases, because starting its container takes up to a second. The drawback is
// that a case lacks the reading for its last partial second.
import type { ContainerWorld } from '#world/running-world.ts'

type Listener = Parameters<ContainerWorld['monitorCpus']>[0]

export class SharedCpuMonitor implements AsyncDisposable {
  #running: { readonly world: ContainerWorld; readonly monitors: AsyncDisposable } | undefined
  #listener: Listener | undefined

  /** Like `world.monitorCpus`, for one listener at a time. */
  async listen(world: ContainerWorld, listener: Listener): Promise<AsyncDisposable> {
    if (this.#running?.world !== world) {
      await this[Symbol.asyncDispose]()
      this.#running = { world, monitors: await world.monitorCpus((...reading) => this.#listener?.(...reading)) }
    }
    this.#listener = listener
    return { [Symbol.asyncDispose]: async () => void (this.#listener = undefined) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#running?.monitors[Symbol.asyncDispose]()
    this.#running = undefined
  }
}
