// Adjustments for the internal connection class of kafkajs 2.2.4.

const ignore = (): void => {}
export const silentLogger = { namespace: () => silentLogger, debug: ignore, info: ignore, warn: ignore, error: ignore }

/** kafkajs polls for throttled requests every millisecond, even when there are none. */
export function stopIdlePolling(queue: {
  pending: readonly unknown[]
  scheduleCheckPendingRequests: () => void
}): void {
  const schedule = queue.scheduleCheckPendingRequests.bind(queue)
  queue.scheduleCheckPendingRequests = () => {
    if (queue.pending.length > 0) schedule()
  }
}
