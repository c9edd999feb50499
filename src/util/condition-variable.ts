// A condition variable: waiters recheck their condition whenever `wake` is called.

export class ConditionVariable {
  readonly #checks = new Set<() => void>()

  /** Resolves as soon as `condition` holds, or after `withinMs`. @throws the reason of `signal` once it is aborted */
  async until(condition: () => boolean, withinMs: number, signal: AbortSignal | null = null): Promise<void> {
    signal?.throwIfAborted()
    if (withinMs <= 0 || condition()) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const check = (): void => {
      if (condition()) resolve()
    }
    const abort = (): void => reject(signal?.reason as Error)
    const timer = Number.isFinite(withinMs) ? setTimeout(resolve, withinMs) : undefined
    this.#checks.add(check)
    signal?.addEventListener('abort', abort)
    try {
      await promise
    } finally {
      clearTimeout(timer)
      this.#checks.delete(check)
      signal?.removeEventListener('abort', abort)
    }
  }

  /** Call after any change that may satisfy a waiter's condition. */
  wake(): void {
    for (const check of this.#checks) check()
  }
}
