// A shop that stores an order and its payment in one transaction: PUT /orders/REFERENCE.
const { createServer } = require('node:http')
const { setTimeout: sleep } = require('node:timers/promises')
const { Pool } = require('pg')

const pool = new Pool({ connectionString: process.env.DATABASE_URL, connectionTimeoutMillis: 2000 })
pool.on('error', (error) => console.error(error.message))
pool.on('connect', (client) => client.on('error', () => {}))

/** Like some frameworks, it reconnects and repeats a statement whose connection was lost. */
class Session {
  #client
  #isInTransaction = false

  async query(...statement) {
    for (let attempt = 1; ; attempt += 1) {
      try {
        this.#client ??= await pool.connect()
        return await this.#client.query(...statement)
      } catch (error) {
        this.#client?.release(true)
        this.#client = undefined
        // The new connection has no transaction, and the server has rolled the old one back.
        const isUnsafe = this.#isInTransaction && process.env.RECONNECT !== 'always'
        if (isUnsafe || attempt === 20) throw error
        await sleep(500)
      }
    }
  }

  async transaction(work) {
    await this.query('BEGIN')
    this.#isInTransaction = true
    await work()
    await this.query('COMMIT')
    this.#client.release()
  }
}

function placeOrder(reference) {
  const session = new Session()
  return session.transaction(async () => {
    await session.query('INSERT INTO orders VALUES ($1)', [reference])
    await session.query('INSERT INTO payments VALUES ($1)', [reference])
  })
}

const server = createServer(({ url }, response) => {
  placeOrder(url.slice('/orders/'.length))
    .then(() => response.end())
    .catch((error) => {
      console.error(String(error))
      response.writeHead(500).end()
    })
})

void pool
  .query('CREATE TABLE IF NOT EXISTS orders (reference text); CREATE TABLE IF NOT EXISTS payments (reference text)')
  .then(() => server.listen(8080))
