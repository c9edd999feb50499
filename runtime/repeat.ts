/**
 * Calls `work` immediately, and again `pauseMs` after each call finishes.
 * @param work must not reject
 * @returns a function that cancels future calls
 */
export function repeat(work: () => Promise<void>, pauseMs: number): () => void {
  let timer: NodeJS.Timeout | undefined
  let isStopped = false
  const next = (): void => {
    void work().finally(() => {
      if (!isStopped) timer = setTimeout(next, pauseMs)
    })
  }
  next()
  return () => {
    isStopped = true
    clearTimeout(timer)
  }
}
