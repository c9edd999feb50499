compose: compose.yaml
dependencies:
  db: { url: 'postgres://shop:${POSTGRES_PASSWORD}@db/shop' }
workload:
  write: { put: 'http://app:8080/mails/{key}' }
  read: { get: 'http://app:8080/mails/{key}' }
  effect:
    within: 10s
    url: postgres://shop:${POSTGRES_PASSWORD}@db/shop
    query: SELECT key FROM deliveries
environment:
  STEPS_DOWN: 'yes'
