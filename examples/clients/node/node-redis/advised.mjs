import { createClient, TimeoutReadError } from 'redis'

const client = createClient({
  url: 'redis://db',
  commandOptions: { timeout: 5000, rejectInFlight: true },
  socket: { connectTimeout: 3000 },
})
client.on('error', (error) => console.error(error.message))
await client.connect()

// socketTimeout does not replace this: each new command restarts its timer.
async function reconnectIfBroken(error) {
  const isBroken = error instanceof TimeoutReadError || error.message.includes('READONLY')
  if (isBroken && client.isReady) {
    client.destroy()
    await client.connect()
  }
  throw error
}

export const add = (body) => client.rPush('notes', body).catch(reconnectIfBroken)
export const has = async (body) => (await client.lPos('notes', body).catch(reconnectIfBroken)) !== null
