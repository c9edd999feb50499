const { Pool } = require('pg')

const connectionString = process.env.DATABASE_URL
const pool = new Pool({ connectionString, connectionTimeoutMillis: 2000 })
pool.on('error', (error) => console.error(error.message))
pool.on('connect', (client) => {
  client.connection.stream.setTimeout(2000).on('timeout', () => {
    if (!client.readyForQuery) client.end()
  })
})

module.exports = pool
