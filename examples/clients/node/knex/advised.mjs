import createKnex from 'knex'

const knex = createKnex({
  client: 'pg',
  connection: {
    connectionString: process.env.DATABASE_URL,
    query_timeout: 10_000,
    connectionTimeoutMillis: 3000,
  },
  pool: { maxConnectionLifetimeMillis: 10_000 },
})
await knex.raw('CREATE TABLE IF NOT EXISTS notes (body text)')

export const add = (body) => knex('notes').insert({ body })
export const has = async (body) => (await knex('notes').where({ body })).length > 0
