import { createPool } from 'mysql2/promise'

const pool = createPool({
  uri: `mysql://notes:${process.env.DB_PASSWORD}@db/notes`,
})
await pool.query('CREATE TABLE IF NOT EXISTS notes (body text)')

async function query(sql, values) {
  const [rows] = await pool.query(sql, values)
  return rows
}

export const add = (body) => query('INSERT INTO notes VALUES (?)', [body])
export const has = async (body) => (await query('SELECT 1 FROM notes WHERE body = ?', [body])).length > 0
