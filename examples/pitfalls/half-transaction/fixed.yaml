compose: compose.yaml
dependencies:
  db: { url: 'postgres://shop:${POSTGRES_PASSWORD}@db/shop' }
workload:
  write: { put: 'http://app:8080/orders/{key}' }
environment:
  RECONNECT: outside-transactions
