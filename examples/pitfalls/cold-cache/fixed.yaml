compose: compose.yaml
dependencies:
  cache: { url: redis://cache }
  db: { url: 'postgres://shop:${DB_PASSWORD}@db/shop' }
workload:
  check: { get: 'http://app:8080/' }
environment:
  SHARE_MISSES: 'yes'
