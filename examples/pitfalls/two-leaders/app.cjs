// A service that queues mails in a table: PUT /mails/KEY and GET /mails/KEY.
const { createServer } = require('node:http')
const { Pool } = require('pg')

const pool = new Pool({ connectionString: process.env.DATABASE_URL, connectionTimeoutMillis: 2000 })
pool.on('error', (error) => console.error(error.message))

const enqueue = (key) => pool.query('INSERT INTO mails VALUES ($1) ON CONFLICT DO NOTHING', [key]).then(() => key)
const find = async (key) => (await pool.query('SELECT key FROM mails WHERE key = $1', [key])).rows[0]?.key

const server = createServer(({ method, url }, response) => {
  const handle = method === 'PUT' ? enqueue : find
  handle(url.slice('/mails/'.length))
    .then((body) => response.writeHead(body === undefined ? 404 : 200).end(body))
    .catch((error) => {
      console.error(String(error))
      response.writeHead(500).end()
    })
})

const schema = `
  CREATE TABLE IF NOT EXISTS mails (key text PRIMARY KEY, is_sent boolean DEFAULT false);
  CREATE TABLE IF NOT EXISTS deliveries (key text)`
void pool.query(schema).then(() => server.listen(8080))
