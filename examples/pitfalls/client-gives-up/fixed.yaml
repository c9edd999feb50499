compose: ../node-redis/compose.yaml
dependencies:
  redis: { url: redis://redis }
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
environment:
  MAX_RECONNECTS: Infinity
