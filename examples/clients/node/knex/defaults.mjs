import createKnex from 'knex'

const knex = createKnex({
  client: 'pg',
  connection: {
    connectionString: process.env.DATABASE_URL,
  },
})
await knex.raw('CREATE TABLE IF NOT EXISTS notes (body text)')

export const add = (body) => knex('notes').insert({ body })
export const has = async (body) => (await knex('notes').where({ body })).length > 0

export const addAll = (bodies) =>
  knex.transaction(async (transaction) => {
    for await (const body of bodies) await transaction('notes').insert({ body })
  })
