compose: ../../apps/celery/compose.yaml
dependencies:
  db: { url: 'postgres://shop:${DB_PASSWORD}@db/shop' }
workload:
  write: { put: 'http://app:8080/orders/{key}' }
  read: { get: 'http://app:8080/orders/{key}' }
  effect:
    within: 20s
    url: postgres://shop:${DB_PASSWORD}@db/shop
    query: SELECT key FROM receipts
    backlog: { url: 'redis://broker', query: [LLEN celery, HLEN unacked] }
environment:
  ACKS_LATE: 'yes'
  RESEND: 'yes'
