compose: compose.yaml
dependencies:
  db: { url: 'postgres://shop:${DB_PASSWORD}@db/shop' }
workload:
  requests:
    ping: { get: 'http://app:8080/ping' }
    product: { get: 'http://app:8080/product' }
    checkout: { post: 'http://app:8080/checkout/{key}' }
  # The write enqueues a job, and the worker stores its key.
  write: { post: 'http://app:8080/jobs/{key}' }
  verify: { query: SELECT key FROM orders }
  effect:
    # After an outage of the broker, Celery waits for up to 8 s before it reconnects.
    within: 10s
    backlog: { url: 'redis://broker', query: [LLEN celery, HLEN unacked] }
