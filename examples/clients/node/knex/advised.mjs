import createKnex from 'knex'

const knex = createKnex({
  client: 'pg',
  connection: {
    connectionString: process.env.DATABASE_URL,
    connectionTimeoutMillis: 3000,
  },
  pool: {
    afterCreate: (client, done) =>
      client.query('SET transaction_read_only = off', (error) => {
        if (error) client.end()
        done(error)
      }),
  },
})
knex.client.pool.on('createSuccess', (_, client) => {
  client.connection.stream.setTimeout(10000).on('timeout', () => {
    if (!client.readyForQuery) client.end()
  })
})
await knex.raw('CREATE TABLE IF NOT EXISTS notes (body text)')

export const add = (body) => knex('notes').insert({ body })
export const has = async (body) => (await knex('notes').where({ body })).length > 0

export const addAll = (bodies) =>
  knex.transaction(async (transaction) => {
    for await (const body of bodies) await transaction('notes').insert({ body })
  })
