import timers from 'node:timers/promises'

/**
 * Calls `poll` every `everyMs`, measured from start to start, until `signal` is aborted. Polls never overlap, and their
 * errors are ignored.
 */
export async function pollEvery(everyMs: number, poll: () => Promise<unknown>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const pause = timers.setTimeout(everyMs, undefined, { signal })
    // Unreachable hosts are expected during a drill.
    await Promise.allSettled([poll(), pause])
  }
}
