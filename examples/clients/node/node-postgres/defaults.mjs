import { Pool } from 'pg'

const pool = new Pool({
  connectionString: process.env.DATABASE_URL,
})
await pool.query('CREATE TABLE IF NOT EXISTS notes (body text)')

export const add = (body) => pool.query('INSERT INTO notes VALUES ($1)', [body])
export const has = async (body) => (await pool.query('SELECT 1 FROM notes WHERE body = $1', [body])).rowCount > 0
