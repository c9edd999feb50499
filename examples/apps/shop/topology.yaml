compose: compose.yaml
database: postgres://shop:${DB_PASSWORD}@db/shop
workload:
  requests:
    ping: { get: 'http://app:8080/ping' }
    product: { get: 'http://app:8080/product' }
    checkout: { post: 'http://app:8080/checkout/{key}' }
  # The write enqueues a job, and the worker stores its key.
  write: { post: 'http://app:8080/jobs/{key}' }
  verify: { query: SELECT key FROM orders }
  effect:
    within: 5s
    backlog: { url: 'redis://broker', query: [LLEN celery, HLEN unacked] }
