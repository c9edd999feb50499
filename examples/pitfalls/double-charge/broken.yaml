compose: compose.yaml
dependencies:
  db: { url: 'postgres://shop:${POSTGRES_PASSWORD}@db/shop' }
workload:
  write: { put: 'http://app:8080/charges/{key}' }
  read: { get: 'http://app:8080/charges/{key}' }
  verify:
    url: postgres://shop:${POSTGRES_PASSWORD}@db/shop
    query: SELECT reference FROM charges
environment:
  IDEMPOTENT: 'no'
