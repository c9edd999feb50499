import { createClient } from 'redis'

const url = 'redis://db'
const client = createClient({ url })
client.on('error', (error) => console.error(error.message))
setInterval(() => {
  const timer = setTimeout(() => {
    if (!client.isReady) return
    client.destroy()
    client.connect().catch(console.error)
  }, 5000)
  client
    .ping()
    .catch(console.error)
    .finally(() => clearTimeout(timer))
}, 1000).unref()
setInterval(() => {
  // This changes nothing, but a replica refuses it.
  client.persist('no-such-key').catch((error) => {
    if (!client.isReady || !error.message.includes('READONLY')) return
    client.destroy()
    client.connect().catch(console.error)
  })
}, 1000).unref()
await client.connect()

export const add = (body) => client.rPush('notes', body)
export const has = async (body) => (await client.lPos('notes', body)) !== null

export async function addAll(bodies) {
  const transaction = client.multi()
  for await (const body of bodies) transaction.rPush('notes', body)
  return transaction.exec()
}
