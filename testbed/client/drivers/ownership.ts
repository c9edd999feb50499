// On an external system, a run uses only keys with its own prefix, in tables that are marked as firedrill's.
import { DriverError } from './driver.ts'

/** Comments of a table. The last run drops a `temporary` table. An administrator creates a `permanent` one. */
export const ownershipMarks = { temporary: 'firedrill: temporary', permanent: 'firedrill: permanent' } as const

/** @param name such as `table firedrill_set` @throws DriverError unless `mark` is one of `ownershipMarks` */
export function requireOwnership(name: string, mark: unknown): void {
  if (mark === ownershipMarks.temporary || mark === ownershipMarks.permanent) return
  throw new DriverError(
    `the ${name} exists but does not belong to firedrill, and was not changed; use another database, or mark it "${ownershipMarks.permanent}" (see docs/reference/drivers.md)`,
    { cause: 'contract' },
  )
}

/** @param grant what the account needs, in the product's own terms */
export function missingGrant(message: string, grant: string): DriverError {
  return new DriverError(`${message}; grant the account ${grant}`, { outcome: 'failed', cause: 'credentials' })
}

export function rejectedLogin(message: string): DriverError {
  return new DriverError(`${message}; check the URL's user and password`, { outcome: 'failed', cause: 'credentials' })
}
