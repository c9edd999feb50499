compose: ../node-redis/compose.yaml
database: redis://redis
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
environment:
  RELOAD_SCRIPT: 'yes'
