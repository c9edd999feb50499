// Maps the result of a commit to an HTTP status.
import { DatabaseError, type PoolClient } from 'pg'

/**
 * Runs the committing statement and releases the session.
 * @throws Error with status 503 if nothing was committed, or 504 if the outcome is unknown
 */
export async function write<Row extends object>(
  session: PoolClient,
  statement: { name?: string; text: string; values?: unknown[] },
): Promise<Row> {
  // If the replication wait is cancelled, Postgres reports success with a warning.
  let warning: Error | null = null
  const listen = (notice: unknown): void => void (warning = notice as Error)
  session.on('notice', listen)
  try {
    const { rows } = await session.query<Row>(statement)
    if (warning !== null) throw warning as Error
    return rows[0]!
  } catch (error) {
    // A database error proves that nothing was committed. After any other error, the commit may have succeeded.
    if (error instanceof DatabaseError) throwUnavailable(error)
    throw Object.assign(error as Error, { statusCode: 504 })
  } finally {
    session.off('notice', listen)
    session.release()
  }
}

export function throwUnavailable(error: Error): never {
  throw Object.assign(error, { statusCode: 503 })
}
