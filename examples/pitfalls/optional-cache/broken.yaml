compose: ../../apps/redis-cache/compose.yaml
database: postgres://notes:${DB_PASSWORD}@db/notes
stores:
  cache: { port: 6379, optional: true }
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
environment:
  CACHE: cache.py
