import { Pool } from 'pg'

const pool = new Pool({
  connectionString: process.env.DATABASE_URL,
  query_timeout: 10_000,
  connectionTimeoutMillis: 3000,
})
pool.on('error', (error) => console.error(error.message))
await pool.query('CREATE TABLE IF NOT EXISTS notes (body text)')

export const add = (body) => pool.query('INSERT INTO notes VALUES ($1)', [body])
export const has = async (body) => (await pool.query('SELECT 1 FROM notes WHERE body = $1', [body])).rowCount > 0
