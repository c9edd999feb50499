import { createClient } from 'redis'

const url = 'redis://db'
const client = createClient({ url })
await client.connect()

export const add = (body) => client.rPush('notes', body)
export const has = async (body) => (await client.lPos('notes', body)) !== null

export async function addAll(bodies) {
  const transaction = client.multi()
  for await (const body of bodies) transaction.rPush('notes', body)
  return transaction.exec()
}
