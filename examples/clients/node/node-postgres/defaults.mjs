import { Pool } from 'pg'

const pool = new Pool({
  connectionString: process.env.DATABASE_URL,
})
await pool.query('CREATE TABLE IF NOT EXISTS notes (body text)')

export const add = (body) => pool.query('INSERT INTO notes VALUES ($1)', [body])
export const has = async (body) => (await pool.query('SELECT 1 FROM notes WHERE body = $1', [body])).rowCount > 0

export async function addAll(bodies) {
  const client = await pool.connect()
  try {
    await client.query('BEGIN')
    for await (const body of bodies) await client.query('INSERT INTO notes VALUES ($1)', [body])
    await client.query('COMMIT')
  } catch (error) {
    await client.query('ROLLBACK')
    throw error
  } finally {
    client.release()
  }
}
