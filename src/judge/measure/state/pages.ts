// Decides whether a page still works.
import type { PageReading } from '#schema/record/app-state.ts'
import { policy } from '../../policy.ts'

export type PageDefect = 'no-answer' | 'login' | 'status' | 'rejected' | 'error' | 'content' | 'text'

/** Too Many Requests and Gateway Timeout result from a busy app, and say nothing about its data. */
const busyStatuses = new Set([429, 504])

/** Finds a page's defect; null if the page works. An app may report its lost data with status 200. */
export function findDefect(reading: PageReading): PageDefect | null {
  const { status, keptRatio, sizeRatio = 1, isElsewhere } = reading
  if (status === null || busyStatuses.has(status)) return 'no-answer'
  if (reading.isLoginPage) return 'login'
  if (reading.isRejected) return status < 300 ? 'rejected' : 'status'
  // A request of the workload may expect its redirect.
  if (status >= 400 || (status >= 300 && isElsewhere)) return 'status'
  if (reading.lackedText !== undefined) return 'text'
  if (keptRatio === undefined) return Math.abs(sizeRatio - 1) > policy.maxFileSizeChangeRatio ? 'content' : null
  if (reading.error !== undefined && keptRatio < policy.keptTextWithErrorRatio) return 'error'
  if (keptRatio >= policy.keptTextRatio) return null
  // Changed text alone is no defect: the load's new rows displace a list's old entries, or its "no entries" message.
  const hasShrunk = !reading.hasNewRows && sizeRatio < policy.shrunkPageRatio
  return isElsewhere || hasShrunk ? 'content' : null
}
