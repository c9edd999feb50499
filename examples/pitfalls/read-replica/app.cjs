// A notes service that writes to the primary and reads from a replica: PUT /notes/KEY and GET /notes/KEY.
const { createServer } = require('node:http')
const { Pool } = require('pg')

function openPool(connectionString, timeoutMs) {
  const pool = new Pool({ connectionString, connectionTimeoutMillis: timeoutMs, query_timeout: timeoutMs })
  return pool.on('error', (error) => console.error(error.message))
}
const primary = openPool(process.env.DATABASE_URL, 3000)
const replica = openPool(process.env.REPLICA_URL, 500)

async function read(key) {
  const find = async (pool) => (await pool.query('SELECT key FROM notes WHERE key = $1', [key])).rows[0]?.key
  return process.env.FALL_BACK === 'yes' ? find(replica).catch(() => find(primary)) : find(replica)
}

/** Returns the body of the response, or undefined for a 404. */
async function route({ method, url }) {
  const key = /^\/notes\/(.+)$/.exec(url)?.[1]
  if (key === undefined) return undefined
  if (method !== 'PUT') return read(key)
  await primary.query('INSERT INTO notes VALUES ($1) ON CONFLICT DO NOTHING', [key])
  return key
}

const server = createServer((request, response) => {
  route(request)
    .then((body) => response.writeHead(body === undefined ? 404 : 200).end(body))
    .catch((error) => {
      console.error(String(error))
      response.writeHead(500).end()
    })
})

void primary.query('CREATE TABLE IF NOT EXISTS notes (key text PRIMARY KEY)').then(() => server.listen(8080))
