// The mailer that holds an advisory lock sends the mails. The lock ends with its session.
const { setTimeout: sleep } = require('node:timers/promises')
const { Client, Pool } = require('pg')

const log = (error) => console.error(String(error))
const settings = { connectionString: process.env.DATABASE_URL, connectionTimeoutMillis: 2000 }
const pool = new Pool(settings).on('error', log)
let isLeader = false

async function campaign() {
  const session = new Client(settings).on('error', (error) => {
    log(error)
    if (process.env.STEPS_DOWN === 'yes') isLeader = false
  })
  await session.connect()
  isLeader = (await session.query('SELECT pg_try_advisory_lock(1) AS won')).rows[0].won
  if (isLeader) return console.log('became the leader')
  await session.end()
  await sleep(500)
}

async function sendMails() {
  const { rows } = await pool.query('SELECT key FROM mails WHERE NOT is_sent')
  await sleep(200) // stands in for the mail server
  await pool.query(
    'WITH sent AS (UPDATE mails SET is_sent = true WHERE key = ANY ($1) RETURNING key) INSERT INTO deliveries TABLE sent',
    [rows.map(({ key }) => key)],
  )
}

async function run() {
  for (;;) await (isLeader ? sendMails() : campaign()).catch((error) => sleep(500, log(error)))
}

void run()
