// S3 refuses a request whose signature is more than 15 minutes off. The SDK corrects that only after a failed request.
import type { S3Client } from '@aws-sdk/client-s3'
import { monotonicMs } from '#util/clock.ts'

/** The Date header is truncated to seconds and can arrive late. */
const toleranceMs = 30_000

/**
 * Signs requests with a monotonic clock that is set from the gateway's responses.
 * @returns a function that reads that clock, as Unix time in ms
 */
export function signWithGatewayClock(s3: S3Client): () => number {
  // oxlint-disable-next-line no-restricted-properties -- S3 signatures contain the wall clock time
  let originMs = Date.now() - monotonicMs()
  const nowMs = (): number => originMs + monotonicMs()
  s3.middlewareStack.add(
    (next) => (request) => {
      // oxlint-disable-next-line no-restricted-properties -- S3 signatures contain the wall clock time
      s3.config.systemClockOffset = nowMs() - Date.now()
      return next(request)
    },
    { step: 'build', priority: 'low' },
  )
  s3.middlewareStack.add(
    (next) => async (request) => {
      const result = await next(request)
      const dateMs = Date.parse((result.response as { headers: Record<string, string> }).headers['date'] ?? '')
      if (Math.abs(dateMs - nowMs()) > toleranceMs) originMs = dateMs - monotonicMs()
      return result
    },
    { step: 'deserialize', priority: 'low' },
  )
  return nowMs
}
