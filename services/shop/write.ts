// What the end of a write means for its client.
import { DatabaseError, type PoolClient } from 'pg'

/**
 * The statement that commits. The session is released.
 * @throws with status 503 if nothing was done, and 504 if nobody knows
 */
export async function write<Row extends object>(
  session: PoolClient,
  statement: { name?: string; text: string; values?: unknown[] },
): Promise<Row> {
  // Postgres answers success, and warns, if somebody has ended the statement's wait for the other regions.
  let warning: Error | null = null
  const listen = (notice: unknown): void => void (warning = notice as Error)
  session.on('notice', listen)
  try {
    const { rows } = await session.query<Row>(statement)
    if (warning !== null) throw warning as Error
    return rows[0]!
  } catch (error) {
    // An answer, even if it is an error. Without one the commit may have been made.
    if (error instanceof DatabaseError) notDone(error)
    throw Object.assign(error as Error, { statusCode: 504 })
  } finally {
    session.off('notice', listen)
    session.release()
  }
}

export function notDone(error: Error): never {
  throw Object.assign(error, { statusCode: 503 })
}
