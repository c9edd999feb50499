compose: compose.yaml
regions:
  us-east-1: [redis1]
  eu-central-1: [redis2, app]
workload:
  write: { post: 'http://app:8080/{key}', id: /id }
  read: { get: 'http://app:8080/{id}' }
  verify: { url: 'redis://redis1,redis2', query: HVALS notes }
environment:
  IDS: counter
