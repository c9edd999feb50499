compose: compose.yaml
dependencies:
  db: { url: 'postgres://shop:${POSTGRES_PASSWORD}@db/shop' }
  rabbitmq: { port: 5672 }
workload:
  write: { put: 'http://app:8080/orders/{key}' }
  read: { get: 'http://app:8080/orders/{key}' }
  effect:
    within: 15s
    url: postgres://shop:${POSTGRES_PASSWORD}@db/shop
    query: SELECT key FROM receipts
environment:
  CONFIRMS: 'no'
