const { Pool } = require('pg')

const connectionString = process.env.DATABASE_URL
const pool = new Pool({ connectionString, connectionTimeoutMillis: 2000, query_timeout: 2000 })
pool.on('error', (error) => console.error(error.message))

module.exports = pool
