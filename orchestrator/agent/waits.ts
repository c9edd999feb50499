/** The value of `promise`, or null if it rejects or takes longer than `ms`. @throws the abort reason of `signal` */
export async function awaitWithTimeout<Value>(
  promise: Promise<Value>,
  ms: number,
  signal?: AbortSignal,
): Promise<Value | null> {
  signal?.throwIfAborted()
  const { promise: expired, resolve, reject } = Promise.withResolvers<null>()
  const timer = setTimeout(() => resolve(null), ms)
  const abort = (): void => reject(signal?.reason as Error)
  signal?.addEventListener('abort', abort)
  try {
    return await Promise.race([promise.catch(() => null), expired])
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
  }
}
