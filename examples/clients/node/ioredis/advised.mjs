import { Redis } from 'ioredis'

const redis = new Redis({
  host: 'db',
  socketTimeout: 5000,
  connectTimeout: 3000,
  reconnectOnError: (error) => error.message.includes('READONLY'),
  autoResendUnfulfilledCommands: false,
})

export const add = (body) => redis.rpush('notes', body)
export const has = async (body) => (await redis.lpos('notes', body)) !== null
