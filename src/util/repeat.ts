// Periodic work.

export interface RepeatOptions {
  readonly everyMs: number
  /** Make the first call now instead of after one interval. */
  readonly immediate?: boolean
  /** Count the interval from the end of an asynchronous call instead of from its start. */
  readonly fixedDelay?: boolean
  /** Do not keep the process alive. */
  readonly unref?: boolean
  readonly signal?: AbortSignal
}

export interface Repetition extends Disposable {
  /** Cancels future calls. */
  stop(): void
  /** Resolves once it is stopped and the last call has finished. */
  readonly ended: Promise<void>
}

/**
 * Calls `work` periodically. Calls that were missed during a stall result in one call.
 * @param work If it returns a promise, the next call waits for it, so a lease renewal that can hang must not return its
 *   promise. Rejections are ignored, because unreachable hosts are expected during a drill.
 */
export function repeat(
  { everyMs, immediate, fixedDelay, unref, signal }: RepeatOptions,
  work: () => unknown,
): Repetition {
  const stopped = Promise.withResolvers<void>()
  let timer: NodeJS.Timeout | undefined
  let running: Promise<void> | undefined
  let isOverdue = false
  let isStopped = false

  function restart(callsNow = false): void {
    clearInterval(timer)
    if (isStopped) return
    timer = setInterval(call, everyMs)
    if (unref) timer.unref()
    if (callsNow) call()
  }

  function call(): void {
    isOverdue = running !== undefined
    if (isOverdue) return
    const result = work()
    if (result instanceof Promise) running = result.then(finish, finish)
  }

  function finish(): void {
    running = undefined
    if (fixedDelay) restart()
    else if (isOverdue) restart(true)
  }

  function stop(): void {
    isStopped = true
    clearInterval(timer)
    signal?.removeEventListener('abort', stop)
    stopped.resolve()
  }

  signal?.addEventListener('abort', stop)
  if (signal?.aborted) stop()
  restart(immediate)
  return { stop, [Symbol.dispose]: stop, ended: stopped.promise.then(() => running) }
}
