import { Pool } from 'pg'

const pool = new Pool({
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 3000,
})
pool.on('error', (error) => console.error(error.message))
pool.on('connect', (client) => {
  client.connection.stream.setTimeout(10000).on('timeout', () => {
    if (!client.readyForQuery) client.end()
  })
})
await pool.query('CREATE TABLE IF NOT EXISTS notes (body text)')

export const add = (body) => pool.query('INSERT INTO notes VALUES ($1)', [body])
export const has = async (body) => (await pool.query('SELECT 1 FROM notes WHERE body = $1', [body])).rowCount > 0

export async function addAll(bodies) {
  const client = await pool.connect()
  client.on('error', console.error)
  try {
    await client.query('BEGIN')
    for await (const body of bodies) await client.query('INSERT INTO notes VALUES ($1)', [body])
    await client.query('COMMIT')
  } catch (error) {
    await client.query('ROLLBACK')
    throw error
  } finally {
    client.off('error', console.error).release()
  }
}
