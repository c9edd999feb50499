import { Redis } from 'ioredis'

const redis = new Redis({
  host: 'db',
  autoResendUnfulfilledCommands: false,
  maxRetriesPerRequest: 0,
  socketTimeout: 5000,
  connectTimeout: 3000,
  reconnectOnError: (error) => error.message.includes('READONLY'),
})

export const add = (body) => redis.rpush('notes', body)
export const has = async (body) => (await redis.lpos('notes', body)) !== null

export async function addAll(bodies) {
  const transaction = redis.multi()
  for await (const body of bodies) transaction.rpush('notes', body)
  return transaction.exec()
}
