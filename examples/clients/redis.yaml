compose: [compose.yaml, databases/redis.yaml]
environment: { RUNTIME: node, CLIENT: ioredis }
dependencies:
  db: { url: redis://db }
accept: { parts: [db] } # it has no append-only file
workload:
  write: { post: 'http://app:8080/{key}' }
  read: { get: 'http://app:8080/{key}' }
  verify:
    url: redis://db
    query: LRANGE notes 0 -1
