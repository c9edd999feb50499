compose: ../redis/docker-compose.yml
regions:
  us-east-1: [redis1, haproxy1, app1]
  eu-central-1: [redis2, haproxy2, app2]
  ap-southeast-2: [redis3, haproxy3, app3]
workload:
  write: { put: 'http://{local:app1,app2,app3}:8080/{key}' }
  read: { get: 'http://{local:app1,app2,app3}:8080/{key}' }
  verify: { url: 'redis://redis1,redis2,redis3', query: SMEMBERS notes }
environment:
  COMPOSE_PROFILES: haproxy,app
  SHUTDOWN_SESSIONS: 'no'
