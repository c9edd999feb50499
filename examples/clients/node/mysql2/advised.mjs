import { createPool } from 'mysql2/promise'

const uri = `mysql://notes:${process.env.DB_PASSWORD}@db/notes`
const pool = createPool({
  uri,
  connectTimeout: 3000,
})
pool.on('connection', (connection) => {
  const socket = connection.stream
  socket.setTimeout(10000).on('timeout', () => {
    if (connection['_command']) socket.destroy(new Error('The database did not answer'))
  })
})
await pool.query('CREATE TABLE IF NOT EXISTS notes (body text)')

async function query(sql, values) {
  const [rows] = await pool.query(sql, values)
  return rows
}

export const add = (body) => query('INSERT INTO notes VALUES (?)', [body])
export const has = async (body) => (await query('SELECT 1 FROM notes WHERE body = ?', [body])).length > 0

export async function addAll(bodies) {
  const connection = await pool.getConnection()
  try {
    await connection.beginTransaction()
    for await (const body of bodies) await connection.query('INSERT INTO notes VALUES (?)', [body])
    await connection.commit()
  } catch (error) {
    await connection.rollback()
    throw error
  } finally {
    connection.release()
  }
}
