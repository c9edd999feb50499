// A notes service with PUT /notes/KEY and GET /notes/KEY. A Lua script counts the requests, as in a rate limiter.
const { createServer } = require('node:http')
const { createClient } = require('redis')

const script = "return redis.call('incr', 'requests')"
// After an Error, the client never connects again.
const reconnectStrategy = (retries) =>
  retries < Number(process.env.MAX_RECONNECTS) ? 1000 : new Error('too many reconnects')
const redis = createClient({ url: 'redis://redis', socket: { reconnectStrategy }, disableOfflineQueue: true })
redis.on('error', (error) => console.error(String(error)))

async function countRequest(hash) {
  try {
    await redis.evalSha(hash)
  } catch (error) {
    if (process.env.RELOAD_SCRIPT !== 'yes' || !error.message.startsWith('NOSCRIPT')) throw error
    await redis.eval(script)
  }
}

async function main() {
  await redis.connect()
  const hash = await redis.scriptLoad(script)
  createServer(({ method, url }, response) => {
    const key = url.slice('/notes/'.length)
    countRequest(hash)
      .then(() => (method === 'PUT' ? redis.set(key, key) : redis.get(key)))
      .then((body) => response.writeHead(body === null ? 404 : 200).end(body))
      .catch((error) => {
        console.error(String(error))
        response.writeHead(500).end()
      })
  }).listen(8080)
}

void main()
