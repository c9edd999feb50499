compose: ../redis/docker-compose.yml
regions:
  us-east-1: [redis1, sentinel1, app1]
  eu-central-1: [redis2, sentinel2, app2]
  ap-southeast-2: [redis3, sentinel3, app3]
workload:
  write: { put: 'http://{local:app1,app2,app3}:8080/{key}' }
  read: { get: 'http://{local:app1,app2,app3}:8080/{key}' }
  verify: { url: 'redis://redis1,redis2,redis3', query: SMEMBERS notes }
environment:
  COMPOSE_PROFILES: sentinel,app
  REDIS_OPTIONS: --min-replicas-to-write 1
  FIND_PRIMARY: events
