import { Redis } from 'ioredis'

const redis = new Redis({
  host: 'db',
})

export const add = (body) => redis.rpush('notes', body)
export const has = async (body) => (await redis.lpos('notes', body)) !== null

export async function addAll(bodies) {
  const transaction = redis.multi()
  for await (const body of bodies) transaction.rpush('notes', body)
  return transaction.exec()
}
