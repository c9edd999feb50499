// Serializes and coalesces concurrent calls to an asynchronous function.

/**
 * All calls made while `work` is running share the next run. That run starts as soon as the current one ends, so a
 * polling caller cannot starve the others.
 * @returns a function that settles with the result of the first run to start after it is called
 */
export function oneAtATime(work: () => Promise<void>): () => Promise<void> {
  let isRunning = false
  let next: PromiseWithResolvers<void> | null = null
  const begin = async (): Promise<void> => {
    isRunning = true
    try {
      await work()
    } finally {
      isRunning = false
      const queued = next
      next = null
      queued?.resolve(begin())
    }
  }
  return () => {
    if (!isRunning) return begin()
    next ??= Promise.withResolvers()
    return next.promise
  }
}
