// A shop whose worker stores a receipt for each order: PUT /orders/KEY and GET /orders/KEY.
const { createServer } = require('node:http')
const { setTimeout: sleep } = require('node:timers/promises')
const amqp = require('amqplib')
const { Pool } = require('pg')

const log = (error) => console.error(String(error))
const pool = new Pool({ connectionString: process.env.DATABASE_URL }).on('error', log)

/** Calls `setUp` with each new connection. */
async function stayConnected(setUp) {
  for (;;) {
    try {
      const connection = await amqp.connect(process.env.AMQP_URL, { timeout: 3000 })
      const closed = new Promise((resolve) => connection.on('error', log).on('close', resolve))
      await setUp(connection)
      await closed
    } catch (error) {
      log(error)
    }
    await sleep(500)
  }
}

/** Its `publish` returns once the message is in the socket's buffer. */
async function openChannel(connection) {
  const channel = await connection.createChannel()
  const publish = (exchange, key, content) => channel.publish(exchange, key, content, { persistent: true })
  return { channel, publish }
}

async function openConfirmChannel(connection) {
  const channel = await connection.createConfirmChannel()
  const publish = (exchange, key, content) =>
    new Promise((resolve, reject) => {
      const settle = (error) => (error ? reject(error) : resolve())
      channel.publish(exchange, key, content, { persistent: true }, settle)
    })
  return { channel, publish }
}

async function serve() {
  for (const table of ['orders', 'receipts'])
    await pool.query(`CREATE TABLE IF NOT EXISTS ${table} (key text PRIMARY KEY)`)
  let publisher
  void stayConnected(async (connection) => {
    publisher = await (process.env.CONFIRMS === 'yes' ? openConfirmChannel : openChannel)(connection)
    await publisher.channel.assertQueue('receipts', { durable: true })
  })

  async function placeOrder(key) {
    await pool.query('INSERT INTO orders VALUES ($1) ON CONFLICT DO NOTHING', [key])
    await publisher.publish('', 'receipts', Buffer.from(key))
    return key
  }
  const find = async (key) => (await pool.query('SELECT key FROM orders WHERE key = $1', [key])).rows[0]?.key

  createServer(({ method, url }, response) => {
    const handle = method === 'PUT' ? placeOrder : find
    handle(url.slice('/orders/'.length))
      .then((body) => response.writeHead(body === undefined ? 404 : 200).end(body))
      .catch((error) => {
        log(error)
        response.writeHead(500).end()
      })
  }).listen(8080)
}

async function consume(connection) {
  const channel = await connection.createChannel()
  await channel.assertQueue('receipts', { durable: true })
  await channel.prefetch(10)
  await channel.consume('receipts', (message) => {
    pool
      .query('INSERT INTO receipts VALUES ($1) ON CONFLICT DO NOTHING', [String(message.content)])
      .then(
        () => channel.ack(message),
        () => sleep(500).then(() => channel.nack(message)),
      )
      .catch(log)
  })
}

void (process.argv[2] === 'worker' ? stayConnected(consume) : serve())
