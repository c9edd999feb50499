compose: ../redis/docker-compose.yml
regions:
  us-east-1: [redis1, sentinel1]
  eu-central-1: [redis2, sentinel2]
  ap-southeast-2: [redis3, sentinel3]
workload: redis+sentinel://sentinel1,sentinel2,sentinel3/mymaster
environment:
  COMPOSE_PROFILES: sentinel
  REDIS_OPTIONS: --min-replicas-to-write 1 --min-replicas-max-lag 2
