import { createClient } from 'redis'

const client = createClient({
  url: 'redis://db',
})
await client.connect()

export const add = (body) => client.rPush('notes', body)
export const has = async (body) => (await client.lPos('notes', body)) !== null
