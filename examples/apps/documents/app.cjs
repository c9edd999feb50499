// A notes service that also archives each note as a signed file: PUT /notes/KEY and GET /notes/KEY. No request reads
// the archive, so every page still works if the archive is lost.
const { createHmac, randomBytes } = require('node:crypto')
const { appendFileSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync, writeSync } = require('node:fs')
const { createServer } = require('node:http')
const { Pool } = require('pg')

if (!existsSync('/keys/signing')) writeFileSync('/keys/signing', randomBytes(32))
const signingKey = readFileSync('/keys/signing')
mkdirSync('/data/archive', { recursive: true })
mkdirSync('/data/index', { recursive: true })
// Like an embedded search engine, the app updates its index in place, and rebuilds it at each start.
const index = openSync('/data/index/latest', 'w+')

const pool = new Pool({ connectionString: process.env.DATABASE_URL, connectionTimeoutMillis: 2000 })
pool.on('error', (error) => console.error(error.message))
pool.on('connect', (client) => client.on('error', () => {}))

/** Returns the body of the response, or undefined for a 404. */
async function route({ method, url }) {
  appendFileSync('/var/log/app/access', `${method} ${url}\n`)
  const key = /^\/notes\/([\w-]+)$/.exec(url)?.[1]
  if (key === undefined) return undefined
  if (method === 'PUT') {
    writeFileSync(`/data/archive/${key}`, createHmac('sha256', signingKey).update(key).digest())
    writeSync(index, key, 0)
    await pool.query('INSERT INTO notes VALUES ($1) ON CONFLICT DO NOTHING', [key])
  }
  const { rows } = await pool.query('SELECT key FROM notes WHERE key = $1', [key])
  return rows[0]?.key
}

createServer((request, response) => {
  route(request)
    .then((body) => response.writeHead(body === undefined ? 404 : 200).end(body))
    .catch((error) => {
      console.error(String(error))
      response.writeHead(500).end()
    })
}).listen(8080)
