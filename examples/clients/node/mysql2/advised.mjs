import { createPool } from 'mysql2/promise'

const pool = createPool({
  uri: `mysql://notes:${process.env.DB_PASSWORD}@db/notes`,
  connectTimeout: 3000,
})
await pool.query('CREATE TABLE IF NOT EXISTS notes (body text)')

async function query(sql, values) {
  const connection = await pool.getConnection()
  try {
    const [rows] = await connection.query({ sql, values, timeout: 10_000 })
    connection.release()
    return rows
  } catch (error) {
    connection.destroy()
    throw error
  }
}

export const add = (body) => query('INSERT INTO notes VALUES (?)', [body])
export const has = async (body) => (await query('SELECT 1 FROM notes WHERE body = ?', [body])).length > 0
