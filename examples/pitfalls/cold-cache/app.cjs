// A shop whose home page needs an expensive query, and is cached for an hour.
const { createServer } = require('node:http')
const { Pool } = require('pg')
const { createClient } = require('redis')

// Stands in for a query that needs one core for 0.8 s, so that N of them take N times as long. It only sleeps.
const createFunction = `CREATE OR REPLACE FUNCTION bestsellers() RETURNS text LANGUAGE plpgsql AS $$ BEGIN
  PERFORM pg_advisory_xact_lock_shared(1);
  FOR step IN 1..20 LOOP
    PERFORM pg_sleep(0.04 * (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'));
  END LOOP;
  RETURN 'anvils';
END $$`

const logError = (error) => console.error(String(error))
const db = new Pool({
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 3000,
  statement_timeout: 1500,
})
db.on('error', logError)
const cache = createClient({ url: 'redis://cache', disableOfflineQueue: true })
cache.on('error', logError)

async function renderPage() {
  const { rows } = await db.query('SELECT bestsellers() AS page')
  cache.setEx('home', 3600, rows[0].page).catch(logError)
  return rows[0].page
}

let rendering
function renderPageOnce() {
  rendering ??= renderPage().finally(() => (rendering = undefined))
  return rendering
}

async function readPage() {
  const cached = await cache.get('home').catch(() => null)
  return cached ?? (process.env.SHARE_MISSES === 'yes' ? renderPageOnce() : renderPage())
}

async function main() {
  await Promise.all([db.query(createFunction), cache.connect()])
  await renderPage()
  createServer((_request, response) => {
    readPage()
      .then((page) => response.end(page))
      .catch((error) => {
        logError(error)
        response.writeHead(500).end()
      })
  }).listen(8080)
}

void main()
