compose: ../../apps/redis-cache/compose.yaml
dependencies:
  db: { url: 'postgres://notes:${DB_PASSWORD}@db/notes' }
  cache: { port: 6379, optional: true }
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
environment:
  CACHE: fixed/cache.py
